using ActorPhysics.Client;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Testing;
using static ActorPhysics.Hosts.Tests.HostCluster;

namespace ActorPhysics.Hosts.Tests;

/// <summary>A replica starts, or its store fails while it runs, and its checkpoints cannot be read for a long time.</summary>
[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class UnreadableCheckpointTests
{
    private const string OnDisk = "group-defaults.storage = disk, snapshots.every-log-bytes = 16 KiB";
    private const int ValueBytes = 20_000;

    // The failure itself, and one attempt more than a replica needs to give its log up.
    private const int FailuresToWatch = 7;

    private static readonly GroupId Main = new(1);
    private static readonly int[] Nodes = [1, 2, 3];

    [Theory]
    [BothHosts]
    public async Task Every_replica_keeps_its_log_while_none_can_read_its_checkpoints(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, settings: OnDisk).StartAsync();
        KvClient kv = await WriteUntilTrimmedAsync(cluster);

        string[] folders = await Task.WhenAll(Nodes.Select(node => HideCheckpointsAsync(cluster, node)));
        await Task.WhenAll(Nodes.Select(node => RequireRepeatedFailuresAsync(cluster, node)));
        Array.ForEach(folders, Reveal);

        Assert.Equal(ValueBytes, (await kv.GetAsync("first")).Result.Value?.Length);
    }

    [Theory]
    [BothHosts]
    public async Task Every_replica_keeps_its_log_when_all_nodes_start_without_their_checkpoints(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, settings: OnDisk).StartAsync();
        KvClient kv = await WriteUntilTrimmedAsync(cluster);

        string[] folders = await RestartWithoutCheckpointsAsync(cluster, Nodes);
        await Task.WhenAll(Nodes.Select(node => RequireRepeatedFailuresAsync(cluster, node, failures: 3)));
        Assert.Contains("no restart is needed", (await cluster.RunAsync("diagnose", "--json")).Output, StringComparison.Ordinal);
        Assert.Contains("its log is unknown", (await cluster.RunAsync("recover", "1", "--dry-run")).Output, StringComparison.Ordinal);
        Array.ForEach(folders, Reveal);

        Assert.Equal(ValueBytes, (await kv.GetAsync("first")).Result.Value?.Length);
    }

    [Theory]
    [BothHosts]
    public async Task A_replica_that_starts_without_its_checkpoints_takes_the_state_of_a_leader_elsewhere(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, settings: OnDisk).StartAsync();
        KvClient kv = await WriteUntilTrimmedAsync(cluster);
        LogIndex last = (await kv.PutAsync("last", new byte[1])).Coordinate.Index;

        await RestartWithoutCheckpointsAsync(cluster, [3]);

        await UntilAsync(() => OnReplicaAsync(cluster, 3, group => group.Actor is { IsStopped: false } actor && actor.Boundaries.Applied >= last));
    }

    [Fact]
    public async Task A_founder_that_lists_only_itself_starts_without_its_checkpoints_once_it_has_peers()
    {
        const string Groups = "groups = [ { id = 1, name = main, members = [1] }, { id = 2, name = config, machine = config, members = [1] } ]";
        await using var cluster = new HostCluster(Host.Standalone, settings: $"{OnDisk}, {Groups}");
        string alone = $"actorphysics.cluster.nodes = [ {{ id = 1, name = node-1, address = \"{cluster.AddressOf(1)}\" }} ]";
        cluster.Overrides = node => node == 1 ? alone : "";
        await cluster.StartAsync();
        await cluster.UntilRegisteredAsync();
        await cluster.SucceedsAsync("members", "1", "add", "node-2");
        await cluster.SucceedsAsync("members", "1", "add", "node-3");
        KvClient kv = await WriteUntilTrimmedAsync(cluster);
        LogIndex last = (await kv.PutAsync("last", new byte[1])).Coordinate.Index;

        await RestartWithoutCheckpointsAsync(cluster, [1]);

        await UntilAsync(() => OnReplicaAsync(cluster, 1, group => group.Actor is { IsStopped: false } actor && actor.Boundaries.Applied >= last));
    }

    [Theory]
    [BothHosts]
    public async Task One_replica_takes_the_state_of_a_leader_elsewhere(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, settings: OnDisk).StartAsync();
        KvClient kv = await WriteUntilTrimmedAsync(cluster);
        LogIndex last = (await kv.PutAsync("last", new byte[1])).Coordinate.Index;

        await HideCheckpointsAsync(cluster, 3);
        await UntilAsync(() => OnReplicaAsync(cluster, 3, group => group.Reopener.IsReopening));

        await UntilAsync(() => OnReplicaAsync(cluster, 3, group => group.Actor is { IsStopped: false } actor && actor.Boundaries.Applied >= last));
    }

    private static async Task<KvClient> WriteUntilTrimmedAsync(HostCluster cluster)
    {
        var kv = new KvClient(await cluster.ConnectAsync(), Main);
        LogIndex first = (await kv.PutAsync("first", new byte[ValueBytes])).Coordinate.Index;
        foreach (int node in Nodes)
        {
            await UntilAsync(async () =>
            {
                await kv.PutAsync("later", new byte[ValueBytes]);
                return (await cluster.StatusAsync(node)).Groups[0].Replicas.Any(own => own.IsLocal && own.TrimmedThrough >= first);
            });
        }

        // No checkpoint may be under way while the others are hidden.
        await Task.WhenAll(Nodes.Select(cluster.KillAsync));
        Func<int, string> overrides = cluster.Overrides;
        cluster.Overrides = node => $"{overrides(node)}\nactorphysics.snapshots.every-log-bytes = 64 MiB";
        await Task.WhenAll(Nodes.Select(cluster.StartAsync));
        foreach (int node in Nodes)
        {
            await UntilAsync(() => OnReplicaAsync(cluster, node, group => group.Actor is { HasCaughtUp: true }));
        }

        return kv;
    }

    /// <returns>The folder in which they were.</returns>
    private static Task<string> HideCheckpointsAsync(HostCluster cluster, int node) => OnReplicaAsync(cluster, node, group =>
    {
        string folder = FolderOf(group);
        Hide(folder);
        group.Actor!.Break(new InvariantViolationException(StateDatabase.Usable, "the disk fails"));
        return folder;
    });

    /// <returns>The folders in which they were.</returns>
    private static async Task<string[]> RestartWithoutCheckpointsAsync(HostCluster cluster, int[] nodes)
    {
        string[] folders = await Task.WhenAll(nodes.Select(node => OnReplicaAsync(cluster, node, FolderOf)));
        await Task.WhenAll(nodes.Select(cluster.KillAsync));
        Array.ForEach(folders, Hide);
        await Task.WhenAll(nodes.Select(cluster.StartAsync));
        return folders;
    }

    private static string FolderOf(HostedGroup group) => Checkpoint.ReplicaFolder(group.Node.Catalog.Store!.Folder, Main, group.Replica);

    private static void Hide(string folder)
    {
        Directory.Move(folder, $"{folder}-hidden");
        Directory.CreateDirectory(folder);
    }

    private static void Reveal(string folder)
    {
        foreach (DirectoryInfo checkpoint in new DirectoryInfo($"{folder}-hidden").GetDirectories())
        {
            checkpoint.MoveTo(Path.Combine(folder, checkpoint.Name));
        }
    }

    private static async Task RequireRepeatedFailuresAsync(HostCluster cluster, int node, int failures = FailuresToWatch)
    {
        HashSet<Exception> faults = [];
        await UntilAsync(() => OnReplicaAsync(cluster, node, group => group.Reopener.IsReopening));
        await UntilAsync(() => OnReplicaAsync(cluster, node, group =>
        {
            if (group.Fault is { } fault)
            {
                faults.Add(fault);
            }

            return faults.Count >= failures || !group.Reopener.IsReopening;
        }));

        Assert.True(await OnReplicaAsync(cluster, node, group => group.Reopener.IsReopening), $"n{node} has given up its log");
        Assert.Null(await cluster.MonitoredOf(node).GetRestartReasonAsync());
    }

    private static Task<T> OnReplicaAsync<T>(HostCluster cluster, int node, Func<HostedGroup, T> work) =>
        cluster.OnCoreAsync(node, core => work(core.Replicas.Find(Main)!));
}
