using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Line.Records;
using ActorPhysics.Protocol.Tests.Harness;
using static ActorPhysics.Protocol.Tests.Harness.ReplicaUnderTest;

namespace ActorPhysics.Protocol.Tests.Line;

public sealed class HaltTests
{
    [Fact]
    public void A_halted_replica_keeps_replicating_and_withdraws_its_claim_durably_before_it_tries_again()
    {
        ReplicaUnderTest replica = HaltedAtFirstEntry(votedFor: 2, heldBefore: false);
        Assert.Equal(new LogIndex(1), Assert.Single(replica.Recorded.OfType<EpochPromised>()).NeverAppliedFrom);

        replica.Hear(replica.Append(2, 6, At(5, 1), [At(6, 2)], commit: At(6, 2)));
        Assert.Single(replica.Gated.OfType<AppendAccepted>());
        Assert.Empty(replica.Effects.OfType<ApplyEntries>());
        replica.Persist();

        Assert.Empty(replica.Step(new ApplyResumed(replica.Now)).OfType<ApplyEntries>());
        Assert.Equal(LogIndex.Zero, Assert.Single(replica.Recorded.OfType<EpochPromised>()).NeverAppliedFrom);
        Assert.Equal(At(5, 1), Assert.Single(replica.Persist().OfType<ApplyEntries>()).Entries[0].Entry.Position);
    }

    [Theory]
    [InlineData(2, false, true)]
    [InlineData(2, true, false)]
    [InlineData(1, false, false)]
    public void An_entry_that_an_earlier_run_held_or_may_have_proposed_may_have_been_applied(ulong votedFor, bool heldBefore, bool isRuledOut) =>
        Assert.Equal(isRuledOut, HaltedAtFirstEntry(votedFor, heldBefore).Line.NeverAppliedNext);

    [Fact]
    public void A_joining_replica_applies_nothing_while_its_log_ends_before_it_joined()
    {
        ReplicaUnderTest member = Holding(epoch: 5, [At(5, 1)]);
        var id = new ReplicaId(9);
        var joining = new LineReplica(id, member.Options, RecoveredReplica.Fresh(member.Configuration), randomSeed: 1);
        var effects = new List<LineEffect>();
        joining.Step(new Started(member.Now, member.Now), effects);
        joining.Step(new RecordsDurable(member.Now, effects.OfType<Persist>().Last().Last), effects);

        var append = new AppendEntries(member.From(2, 5) with { To = id }, default, [Entry(At(5, 1))], member.Evidence(2, At(5, 1)));
        joining.Step(new MessageArrived(member.Now, append), effects);

        Assert.Equal(new LogIndex(1), joining.Boundaries.Committed);
        Assert.Empty(effects.OfType<ApplyEntries>());
    }

    private static ReplicaUnderTest HaltedAtFirstEntry(ulong votedFor, bool heldBefore)
    {
        var promise = new EpochPromised(new LeaderEpoch(5), new ReplicaId(votedFor), default(ReplicaRun).Next);
        ReplicaUnderTest replica = Recovered(heldBefore ? [promise, new EntriesAppended([Entry(At(5, 1))])] : [promise], Groups.Majority(3));
        replica.Hear(replica.Append(2, 6, default, [At(5, 1)], commit: At(5, 1)));
        replica.Single<ApplyEntries>();
        replica.Step(new ApplyHalted(replica.Now, LogIndex.Zero));
        return replica;
    }
}
