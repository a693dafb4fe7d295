using ActorPhysics.Testing;

namespace ActorPhysics.Durability.Tests;

/// <summary>A typed machine with <c>storage = disk</c>, on a disk that fails beneath RocksDB. Each test ends by killing the process.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class StoreFaultTests
{
    [FaultTheory]
    [InlineData(Fault.SyncEio, ".sst")]
    [InlineData(Fault.WriteEnospc, ".sst")]
    [InlineData(Fault.SyncEio, "/MANIFEST-*")]
    [InlineData(Fault.SyncEnospc, "/STATE")]
    [InlineData(Fault.SyncEio, "/1-1")]
    public async Task A_checkpoint_that_did_not_reach_the_disk_is_no_snapshot(Fault fault, string file)
    {
        await using var node = new FaultyProcess("write-ahead" + Store.OnDisk);
        Assert.Equal(Worker.Ok, await node.OpenAsync());
        await node.InjectAsync(fault, file);

        // The first attempt is over when a second one fails, or the replica has stopped.
        bool isAcknowledged = true;
        await FaultyProcess.RepeatAsync(async () => isAcknowledged = await node.TryWriteAsync(), until: async () => await node.HitsAsync() >= (isAcknowledged ? 2 : 1));

        Assert.DoesNotContain(Directory.GetFiles(Path.Combine(node.Folder, "snapshots")), path => Path.GetExtension(path) != ".part");
        await node.AssertRecoversAsync();
    }

    [FaultTheory]
    [InlineData("write-ahead")]
    [InlineData("akka")]
    public async Task A_kill_among_checkpoints_and_short_writes_loses_nothing(string host)
    {
        await using var node = new FaultyProcess(host + Store.OnDisk);
        await node.OpenAndWriteAsync();
        await node.InjectAsync(Fault.ShortWrites, ".sst");

        await FaultyProcess.RepeatAsync(() => node.WriteAsync(), until: async () => await node.HitsAsync() >= 20);

        await node.AssertRecoversAsync();
    }
}
