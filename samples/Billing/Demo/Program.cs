using ActorPhysics.Samples;
using ActorPhysics.Samples.Billing.Demo;

if (args is not ([] or ["--keep"]))
{
    Console.Error.WriteLine("The only option is --keep, which leaves the nodes running after the audit.");
    return 2;
}

return await DemoRun.InTemporaryFolderAsync("billing", async folder =>
{
    using var ending = new CancellationTokenSource(TimeSpan.FromMinutes(10));
    using var cluster = new Cluster(folder, ending.Token);
    var provider = new MockProvider(cluster);
    await using var providerHost = await provider.StartAsync();
    using var onCtrlC = providerHost.Lifetime.ApplicationStopping.Register(ending.Cancel);
    bool passed = await new Scenario(cluster, provider, ending.Token).RunAsync();
    if (args is ["--keep"])
    {
        Console.WriteLine("Press Ctrl+C to stop.");
        ending.CancelAfter(Timeout.Infinite);
        await Task.Delay(Timeout.Infinite, ending.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    return passed;
});
