using ActorPhysics.Testing;

namespace ActorPhysics.Durability.Tests;

/// <summary>The Akka.NET host, with its journal and snapshot store, and the receiver on a failing disk.</summary>
[Trait("Pitfall", "27")]
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class DatabaseFaultTests
{
    [FaultTheory]
    [InlineData("akka")]
    [InlineData("receiver")]
    public async Task A_failed_commit_is_not_acknowledged_and_a_failed_checkpoint_ends_all_writes(string kind)
    {
        await using var process = new FaultyProcess(kind);
        await process.InjectAsync(Fault.ShortWrites);
        await process.OpenAndWriteAsync();
        Assert.NotEqual(0, await process.HitsAsync());

        foreach (Fault fault in (Fault[])[Fault.SyncEio, Fault.SyncEnospc, Fault.WriteEio, Fault.WriteEnospc])
        {
            await process.InjectAsync(fault, "-wal");
            await process.RepeatUntilHitAsync(async () => Assert.False(await process.TryWriteAsync()));
            await process.InjectAsync(Fault.None);
            await process.WriteAsync();
        }

        await process.InjectAsync(Fault.SyncEio, "/store.db", times: 1);
        await process.RepeatUntilHitAsync(() => process.TryWriteAsync(bytes: 50_000));

        // A commit that began during the checkpoint may still complete.
        await process.TryWriteAsync();
        Assert.False(await process.TryWriteAsync());
        await process.AssertRecoversAsync();
    }

    [FaultTheory]
    [InlineData("akka-wal")]
    public async Task The_log_plugin_outlasts_a_full_disk_and_acknowledges_nothing_after_a_failed_fsync(string kind)
    {
        await using var process = new FaultyProcess(kind);
        await process.OpenAndWriteAsync();
        await process.InjectAsync(Fault.WriteEnospc, "1.segment", times: 1);
        await process.RepeatUntilHitAsync(() => process.WriteAsync());
        await process.WriteAsync();

        await process.InjectAsync(Fault.SyncEio, "1.segment", times: 1);
        await process.RepeatUntilHitAsync(async () => Assert.False(await process.TryWriteAsync()));
        Assert.False(await process.TryWriteAsync());
        await process.AssertRecoversAsync();
    }

    [FaultTheory]
    [InlineData("akka-two-files")]
    public async Task A_failing_snapshot_store_loses_nothing(string kind)
    {
        await using var process = new FaultyProcess(kind);
        await process.OpenAndWriteAsync();
        foreach (Fault fault in (Fault[])[Fault.ShortWrites, Fault.SyncEio, Fault.WriteEnospc])
        {
            await process.InjectAsync(fault, "/snapshots/store.db-wal");
            await process.RepeatUntilHitAsync(() => process.WriteAsync());
        }

        await process.AssertRecoversAsync();
    }
}
