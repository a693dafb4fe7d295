using System.Collections.Concurrent;
using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities.Calls;

/// <summary>What other systems see of a cluster that has lost a part of its history.</summary>
public sealed class LostHistoryCallTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-lost-");
    private readonly ConcurrentQueue<(string Destination, string Order, string Key)> _calls = new();

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task A_forced_recovery_holds_the_calls_too()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone, nodes: 3);
        await BuyAsync(cluster, "before");
        await cluster.UntilEntitiesAreCurrentAsync();

        // Otherwise node 1 would go on leading its groups, as a steady leader does.
        await Task.WhenAll(cluster.KillAsync(1), cluster.KillAsync(2), cluster.KillAsync(3));
        await cluster.StartAsync(1);

        await HostCluster.UntilAsync(async () => (await cluster.RunAsync("recover", "--all", "--accept-loss")).ExitCode == 0);

        await AssertHeldUntilReleasedAsync(cluster);
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public Task New_calls_get_new_keys_after_a_copy_of_the_disk_is_put_back() =>
        AssertNewKeysAsync(Host.Akka, nodes: 1);

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public Task New_calls_get_new_keys_after_copies_of_three_disks_are_put_back_and_two_nodes_start() =>
        AssertNewKeysAsync(Host.Standalone, nodes: 3);

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task A_new_shard_raises_its_version_before_its_first_call_although_a_founder_is_down()
    {
        // The shards are made when the third node registers, so node 3 never reports its version to them.
        await using HostCluster cluster = ClusterOf(Host.Standalone, nodes: 3);
        cluster.Overrides = _ => "actorphysics.config { absent-after = 1 h, repair-after = 1 h }";
        await Task.WhenAll(cluster.StartAsync(1), cluster.StartAsync(3));
        await cluster.UntilRegisteredAsync(count: 2);
        await cluster.KillAsync(3);
        await cluster.StartAsync(2);

        await BuyAsync(cluster, "first");

        Assert.Contains(
            (await cluster.StatusAsync(1)).Groups.Concat((await cluster.StatusAsync(2)).Groups),
            group => group.MachineVersion == EntityVersions.Release07);
    }

    private static void CopyFolder(string source, string target)
    {
        foreach (string file in Directory.EnumerateFiles(source, "*", SearchOption.AllDirectories))
        {
            string copy = Path.Combine(target, Path.GetRelativePath(source, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy);
        }
    }

    private async Task AssertNewKeysAsync(Host host, int nodes)
    {
        int[] all = [.. Enumerable.Range(1, nodes)];
        await using HostCluster cluster = await StartAsync(host, nodes);
        await BuyAsync(cluster, "before");
        await Task.WhenAll(all.Select(cluster.KillAsync));
        Array.ForEach(all, node => CopyFolder(cluster.DataOf(node), CopyOf(node)));

        foreach (string day in (string[])["monday", "tuesday"])
        {
            await Task.WhenAll(all.Take(2).Select(cluster.StartAsync));
            await BuyAsync(cluster, day);
            await Task.WhenAll(all.Take(2).Select(cluster.WipeAsync));
            Array.ForEach([.. all.Take(2)], node => CopyFolder(CopyOf(node), cluster.DataOf(node)));
        }

        // The place in the log may differ by chance, so only the part of the key that is no place counts.
        Assert.Distinct(_calls.Where(call => call.Destination == "cards").DistinctBy(call => call.Order)
            .Select(call => call.Key.Split('-')[1]));

        string CopyOf(int node) => Path.Combine(_folder.FullName, $"{node}");
    }

    private async Task AssertHeldUntilReleasedAsync(HostCluster cluster)
    {
        await cluster.EntitiesOf(1).Get<Buyer>("anna").AskAsync(new Buy("after", IsDeferred: true));
        await UntilCalledAsync("mail", "after");

        string health = "";
        await Eventually.HoldsAsync(
            async () => (health = (await cluster.RunAsync("health")).Output).StartsWith("degraded", StringComparison.Ordinal),
            () => health);
        Assert.Contains("Delivery to 'cards' is held", health, StringComparison.Ordinal);
        Assert.Contains("actorphysics waiting release --all", health, StringComparison.Ordinal);
        Assert.Matches(@"queue cards: \d pending.*held", await cluster.SucceedsAsync("outbox"));
        Assert.DoesNotContain(_calls, call => call is ("cards", "after", _));

        await cluster.SucceedsAsync("waiting", "release", "--destination", "cards");
        await UntilCalledAsync("cards", "after");
        Assert.DoesNotContain("is held", (await cluster.RunAsync("health")).Output, StringComparison.Ordinal);
    }

    private async Task BuyAsync(HostCluster cluster, string order)
    {
        await cluster.EntitiesOf(1).Get<Buyer>("anna").AskAsync(new Buy(order));
        await UntilCalledAsync("cards", order);
    }

    private Task UntilCalledAsync(string destination, string order) => HostCluster.UntilAsync(
        () => Task.FromResult(_calls.Any(call => call.Destination == destination && call.Order == order)));

    private Task<HostCluster> StartAsync(Host host, int nodes) => ClusterOf(host, nodes).StartAsync();

    private HostCluster ClusterOf(Host host, int nodes) =>
        new(host, nodes, $"group-defaults.members = [{string.Join(',', Enumerable.Range(1, nodes))}]")
        {
            Machines = (_, machines) => machines.AddEntity<Buyer>("buyer"),
            Effects = (_, effects) => effects
                .AddService<Notice>("cards", (notice, key, _) => Note("cards", notice, key))
                .AddService<Notice>("mail", (notice, key, _) => Note("mail", notice, key))
                .SetPolicy("mail", new DestinationPolicy { AfterRewind = AfterRewind.Send }),
        };

    private Task Note(string destination, Notice notice, string key)
    {
        _calls.Enqueue((destination, notice.Id, key));
        return Task.CompletedTask;
    }

    public sealed record Buy(string Order, bool IsDeferred = false);

    public sealed class BuyerState;

    public sealed class Buyer : Entity<BuyerState>
    {
        public void Handle(Buy buy)
        {
            if (buy.IsDeferred)
            {
                SetTimer("buy", TimeSpan.Zero, new Buy(buy.Order));
                return;
            }

            Call("cards", new Notice(buy.Order, ""));
            Call("mail", new Notice(buy.Order, ""));
        }
    }
}
