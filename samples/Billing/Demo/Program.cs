using ActorPhysics.Samples.Billing.Demo;

if (args is not ([] or ["--keep"]))
{
    Console.Error.WriteLine("The only option is --keep, which leaves the nodes running after the audit.");
    return 2;
}

string folder = Directory.CreateTempSubdirectory("billing-").FullName;
bool passed = false;
try
{
    using var ending = new CancellationTokenSource(TimeSpan.FromMinutes(10));
    using var cluster = new Cluster(folder, ending.Token);
    var provider = new MockProvider(cluster);
    await using var providerHost = await provider.StartAsync();
    using var onCtrlC = providerHost.Lifetime.ApplicationStopping.Register(ending.Cancel);
    passed = await new Scenario(cluster, provider, ending.Token).RunAsync();
    if (args is ["--keep"])
    {
        Console.WriteLine("Press Ctrl+C to stop.");
        ending.CancelAfter(Timeout.Infinite);
        await Task.Delay(Timeout.Infinite, ending.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
catch (Exception failure)
{
    Console.Error.WriteLine(failure is OperationCanceledException ? "The demo was stopped, or has run out of time." : failure);
}

if (!passed)
{
    Console.Error.WriteLine($"The data and logs are in {folder}.");
    return 1;
}

Directory.Delete(folder, recursive: true);
return 0;
