using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Replicas.Tests.StateMachines.Transactions;

public sealed class RecentPastTests
{
    private const ulong Today = 1_800_000_000_000;

    /// <summary>Seed 434 of the entities took a snapshot at the earliest moment, and found it empty.</summary>
    [Fact]
    public void A_replica_that_was_asked_before_its_first_entry_keeps_no_moment_before_that()
    {
        var group = new TransactionReplica(1);
        group.ReadAt(ReadMoments.StepMs, "a");

        group.Shard.Now = Today;
        group.Plain(KvCommands.Put("a", "first"u8));
        group.Shard.Now = Today + 1000;
        group.Plain(KvCommands.Put("a", "second"u8));

        Assert.Null(group.ReadAt(ReadMoments.StepMs, "a"));
        Assert.Equal("first", group.ReadAt(Today + 500, "a"));
    }
}
