using System.Globalization;
using ActorPhysics.Samples;
using ActorPhysics.Samples.Billing.Demo;

const int MaxSize = 100;

bool keeps = args.Contains("--keep");
int size = args.Where(each => each != "--keep").ToArray() switch
{
    [] => 1,
    ["--size", var text] when int.TryParse(text, CultureInfo.InvariantCulture, out int number) => number,
    _ => 0,
};
if (size is < 1 or > MaxSize)
{
    Console.Error.WriteLine($"""
        --size N  bills N times as many customers, for N from 1 to {MaxSize}
        --keep    leaves the nodes running after the audit
        """);
    return 2;
}

return await DemoRun.InTemporaryFolderAsync("billing", async folder =>
{
    using var ending = new CancellationTokenSource(TimeSpan.FromMinutes(9 + size));
    using var cluster = new Cluster(folder, ending.Token);
    var provider = new MockProvider(cluster);
    await using var providerHost = await provider.StartAsync();
    using var onCtrlC = providerHost.Lifetime.ApplicationStopping.Register(ending.Cancel);
    bool passed = await new Scenario(new Cast(size), cluster, provider, ending.Token).RunAsync();
    if (keeps)
    {
        Console.WriteLine("Press Ctrl+C to stop.");
        ending.CancelAfter(Timeout.Infinite);
        await Task.Delay(Timeout.Infinite, ending.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    return passed;
});
