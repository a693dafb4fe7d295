using ActorPhysics.Testing;

namespace ActorPhysics.Durability.Tests;

/// <summary>The standalone host on a failing disk. Most faults strike once, as in Linux, where a second fsync succeeds.</summary>
[Trait("Pitfall", "27")]
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class NodeFaultTests
{
    [FaultTheory]
    [InlineData("write-ahead", Fault.SyncEio, "1.segment")]
    [InlineData("write-ahead", Fault.SyncEnospc, "1.segment")]
    [InlineData("write-ahead", Fault.WriteEio, "1.segment")]
    [InlineData("sqlite", Fault.SyncEnospc, "-wal")]
    [InlineData("sqlite", Fault.WriteEio, "-wal")]
    [InlineData("sqlite", Fault.SyncEio, "/frontier.?")]
    public async Task After_one_journal_fault_nothing_is_acknowledged(string journal, Fault fault, string file)
    {
        await using var node = new FaultyProcess(journal);
        await node.OpenAndWriteAsync();
        await node.InjectAsync(fault, file, times: 1);

        await node.RepeatUntilHitAsync(async () => Assert.False(await node.TryWriteAsync()));

        Assert.False(await node.TryWriteAsync());
        await node.AssertRecoversAsync();
    }

    [FaultTheory]
    [InlineData("write-ahead", "1.segment")]
    [InlineData("sqlite", "-wal")]
    public async Task Short_writes_failed_snapshots_and_a_briefly_full_disk_lose_nothing(string journal, string log)
    {
        await using var node = new FaultyProcess(journal);
        await node.InjectAsync(Fault.ShortWrites);
        await node.OpenAndWriteAsync();
        Assert.NotEqual(0, await node.HitsAsync());

        foreach (Fault fault in (Fault[])[Fault.ShortWrites, Fault.WriteEio, Fault.WriteEnospc])
        {
            await node.InjectAsync(fault, "/snapshots/*");
            await node.RepeatUntilHitAsync(() => node.WriteAsync());
        }

        await node.InjectAsync(Fault.WriteEnospc, log, times: 1);
        await node.RepeatUntilHitAsync(() => node.WriteAsync());
        await node.AssertRecoversAsync();
    }

    [FaultTheory]
    [InlineData(Fault.SyncEio)]
    [InlineData(Fault.SyncEnospc)]
    public async Task A_snapshot_whose_fsync_failed_is_not_published(Fault fault)
    {
        await using var node = new FaultyProcess("write-ahead");
        await node.InjectAsync(fault, "/snapshots/*");
        await node.OpenAndWriteAsync();

        // The first attempt is over when the second one fails.
        await FaultyProcess.RepeatAsync(() => node.WriteAsync(), until: async () => await node.HitsAsync() >= 2);

        Assert.DoesNotContain(Directory.GetFiles(Path.Combine(node.Folder, "snapshots")), file => Path.GetExtension(file) != ".part");
        await node.AssertRecoversAsync();
    }

    [FaultTheory]
    [InlineData("write-ahead", Fault.SyncEio, "/snapshots")]
    [InlineData("write-ahead", Fault.SyncEnospc, ".spare")]
    [InlineData("sqlite", Fault.SyncEio, "/journal/journal.sqlite")]
    public async Task A_failed_fsync_of_a_folder_a_new_segment_or_a_checkpoint_stops_the_node(string journal, Fault fault, string file)
    {
        await using var node = new FaultyProcess(journal);
        await node.OpenAndWriteAsync();
        await node.InjectAsync(fault, file, times: 1);

        await node.RepeatUntilHitAsync(() => node.TryWriteAsync(bytes: 500_000));
        await FaultyProcess.RepeatAsync(() => node.TryWriteAsync(), until: async () => await node.AskAsync("failure") != "");

        Assert.Contains("poisoned", await node.AskAsync("failure"), StringComparison.Ordinal);
        await node.AssertRecoversAsync();
    }

    [FaultTheory]
    [Trait("Pitfall", "28")]
    [InlineData("write-ahead", "/new /parent /folder.owner.part /data /hosting /journal /promises.? /snapshots /manifest /manifest")]
    [InlineData("sqlite", "/journal /frontier.?")]
    [InlineData("receiver", "/new /parent /data")]
    public async Task A_failed_fsync_at_start_is_reported_also_when_the_folder_exists_by_then(string kind, string paths)
    {
        await using var node = new FaultyProcess(kind);
        foreach (string path in paths.Split(' '))
        {
            await node.InjectAsync(Fault.SyncEio, path);
            Assert.Matches($"Cannot fsync '.*{path}.?'", await node.OpenAsync());
        }

        await node.AssertRecoversAsync();
    }
}
