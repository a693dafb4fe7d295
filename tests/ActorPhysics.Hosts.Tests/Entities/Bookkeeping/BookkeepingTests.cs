using System.Diagnostics;
using ActorPhysics.Hosts.Tests.Entities.People;
using ActorPhysics.Testing;
using Xunit.Abstractions;

namespace ActorPhysics.Hosts.Tests.Entities.Bookkeeping;

/// <summary>
/// A service with chained and repeating timers, messages, processes, children, logged and limited calls, jobs, a schedule and erasures is restored,
/// put back, resharded and deployed at random moments.
/// The provider never sees one charge under two keys or two charges under one, no money is lost, and no erased text returns unreported.
/// A subscription gets each answer once, and only after its request.
/// </summary>
/// <remarks>
/// The property exempts these cases, and no others:
/// <list type="bullet">
/// <item>A restore undoes the requests since its backup, and their charges stay with the provider. A client that repeats one orders new work.</item>
/// <item>A put-back does not repeat what clients have caused. So the ledger, the letters and the customers who are not erased are never put back.
/// A lease is put back only with its tenant.</item>
/// <item>A timer that skips periods changes the derived keys, so a meter gives its calls keys of their own.</item>
/// <item>A backup file knows no later erasure, and an archive none of another cluster, so the clients repeat those after a restore.
/// A cluster is given up only once its archive has all erasures.</item>
/// <item>The books are judged after the operator has settled by the manual what the dead letters name, and nothing else.</item>
/// </list>
/// To add a kind of work, register its entity in <see cref="Builds"/>, order it in <see cref="Clients"/>, say in <see cref="Inspector"/> when it is
/// busy, and list it in <see cref="PutBack"/>. An operator's act goes into <see cref="Plot"/>.
/// </remarks>
public sealed class BookkeepingTests(ITestOutputHelper output)
{
    [Theory]
    [BothHosts]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public Task The_books_are_right_after_a_short_run(Host host) => RunAsync(host, nodes: 1, rounds: 2, Town.Seed);

    [Theory]
    [InlineData(Host.Standalone, 1, 1)]
    [InlineData(Host.Akka, 1, 2)]
    [InlineData(Host.Standalone, 3, 3)]
    [InlineData(Host.Akka, 3, 4)]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public Task The_books_are_right_after_a_long_run(Host host, int nodes, int seedOffset) =>
        RunAsync(host, nodes, rounds: 5, unchecked(Town.Seed + seedOffset));

    private async Task RunAsync(Host host, int nodes, int rounds, int seed)
    {
        var time = Stopwatch.StartNew();
        var provider = new Provider();
        await using var site = new Site(host, nodes, provider);
        await site.StartAsync();

        await new Plot(site, provider, new Random(seed), line => output.WriteLine($"{time.ElapsedMilliseconds,6} ms {line}")).RunAsync(rounds);
    }
}
