using ActorPhysics.Client;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests;

/// <summary>What follows when a replica fails: it is reopened, or the node asks for a restart, or it waits for an operator.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class FailedStoreTests
{
    private const string OnDisk = "group-defaults.storage = disk, snapshots.every-log-bytes = 16 KiB";

    private static readonly GroupId Main = new(1);
    private static readonly TimeSpan Attempt = TimeSpan.FromMilliseconds(500);

    [UnixTheory]
    [InlineData(Host.Standalone)]
    [InlineData(Host.SeveralLoops)]
    [InlineData(Host.Akka)]
    public async Task A_replica_whose_files_cannot_be_written_is_reopened_with_every_acknowledged_write(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 1, OnDisk).StartAsync();
        var kv = new KvClient(await cluster.ConnectAsync(), Main);
        List<string> acknowledged = [];
        int keys = 0;
        async Task<bool> PutAsync()
        {
            string key = $"key-{keys++}";
            bool isWritten = await Record.ExceptionAsync(() => kv.PutAsync(key, new byte[20_000], Attempt).AsTask()) is null;
            acknowledged.AddRange(isWritten ? [key] : []);
            return isWritten;
        }

        await HostCluster.UntilAsync(async () => await PutAsync() && acknowledged.Count >= 3);

        // RocksDB's next flush cannot create its file, after which it takes no write.
        string work = await WorkFolderAsync(cluster);
        Directory.Move(work, $"{work}-gone");
        Directory.CreateDirectory(work);
        await HostCluster.UntilAsync(async () => await PutAsync() && Says(cluster, "is back in service"));

        Assert.True(Says(cluster, "the state on disk has failed: RocksDB"));
        Assert.Null(await cluster.MonitoredOf(1).GetRestartReasonAsync());
        foreach (string key in acknowledged)
        {
            Assert.Equal(20_000, (await kv.GetAsync(key)).Result.Value?.Length);
        }
    }

    [Theory]
    [BothHosts]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task A_store_that_keeps_failing_asks_for_a_restart_until_it_opens(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 1, OnDisk).StartAsync();
        var kv = new KvClient(await cluster.ConnectAsync(), Main);
        await kv.PutAsync("before", "kept"u8.ToArray());
        string work = await WorkFolderAsync(cluster);
        Directory.Move(work, $"{work}-gone");
        await File.WriteAllTextAsync(work, "no folder");

        await BreakAsync(cluster, new InvariantViolationException(StateDatabase.Usable, "the disk fails"));
        await HostCluster.UntilAsync(async () => await cluster.MonitoredOf(1).GetRestartReasonAsync() is not null);
        File.Delete(work);

        await HostCluster.UntilAsync(async () => await cluster.MonitoredOf(1).GetRestartReasonAsync() is null);
        Assert.Equal("kept"u8.ToArray(), (await kv.GetAsync("before")).Result.Value?.ToArray());
    }

    [Theory]
    [InlineData(Host.Standalone, "MailboxBound", true)]
    [InlineData(Host.Akka, "MailboxBound", true)]
    [InlineData(Host.Standalone, "StateMachineTotal", false)]
    [InlineData(Host.Akka, "EntryDecodable", false)]
    public async Task Only_a_failure_that_a_new_process_would_not_repeat_asks_for_a_restart(Host host, string invariant, bool asks)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 1).StartAsync();
        await new KvClient(await cluster.ConnectAsync(), Main).PutAsync("before", "kept"u8.ToArray());

        await BreakAsync(cluster, new InvariantViolationException(invariant, "injected"));
        await HostCluster.UntilAsync(() => cluster.OnCoreAsync(1, core => core.Replicas.Find(Main)!.StoppedBecause is not null));

        Assert.Equal(asks, await cluster.MonitoredOf(1).GetRestartReasonAsync() is not null);
        Assert.False(await cluster.OnCoreAsync(1, core => core.Replicas.Find(Main)!.Reopener.IsReopening));
    }

    private static bool Says(HostCluster cluster, string text) => cluster.Transcript.Any(line => line.Contains(text, StringComparison.Ordinal));

    private static Task<string> WorkFolderAsync(HostCluster cluster) =>
        cluster.OnCoreAsync(1, core => Path.Combine(core.Catalog.Store!.Folder, "work"));

    private static Task<HostedGroup> BreakAsync(HostCluster cluster, InvariantViolationException fault) => cluster.OnCoreAsync(1, core =>
    {
        HostedGroup group = core.Replicas.Find(Main)!;
        group.Actor!.Break(fault);
        return group;
    });
}
