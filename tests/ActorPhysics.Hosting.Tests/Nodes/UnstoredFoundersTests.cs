using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Storage.Journal;
using ActorPhysics.Nodes.Storage.Snapshots;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Line.Records;
using ActorPhysics.Protocol.Sessions;

namespace ActorPhysics.Hosting.Tests.Nodes;

/// <summary>A journal of format version 1 without a snapshot shows its founders only by the votes in its barriers.</summary>
public sealed class UnstoredFoundersTests
{
    [Theory]
    [InlineData(1, 1, "main", null)]
    [InlineData(2, 3, "main", null)]
    [InlineData(1, 3, "main", "elected by nodes [1],")]
    [InlineData(2, 1, "main", "elected by nodes [1, 2],")]
    [InlineData(2, 5, "main", "elected by nodes [1, 2],")]
    [InlineData(2, 3, "renamed", "another name")]
    public void Settings_are_adopted_only_if_the_last_election_fits_them(int votes, int nodes, string name, string? refusal)
    {
        GroupConfiguration voters = Founding(votes, "main");
        (ReplicaId self, LeaderEpoch epoch) = (new(1), new(1));
        var election = new AuthorityEvidence(
            voters.Group, voters.Incarnation, voters.Epoch, epoch, self, [.. voters.Members.Select(voter => new Vote(voter.Replica, epoch, self))]);
        HistoryEvent[] records = [new EpochPromised(epoch, self, new(1)), new EntriesAppended([new BarrierEntry(new(epoch, new(1)), election)])];
        var journal = new MemoryJournal();
        var stream = new JournalStreamId(voters.Group, self);
        journal.Replay(stream);
        journal.Append(stream, JournalSequence.First, [.. records.Select(each => new JournalRecord(HistoryEventCodec.Encode(each), each.IsGuarded))], default, new Journal.Outcomes());
        var settings = new ReplicaSettings(
            self, StateMachineRegistry.WithBuiltIns().Find("kv", keys: null, out _)!, SessionLimits.Default, new LineOptions(), IntakeBounds.Default, KeptSnapshots: 2);

        RecoveredState Recover() => ReplicaRecovery.Recover(settings, Founding(nodes, name), journal, new MemorySnapshotStore(), ranBefore: true);

        if (refusal is null)
        {
            Assert.Equal(new LogIndex(1), Recover().Replica.Log.End);
        }
        else
        {
            Assert.Contains(refusal, Assert.Throws<UnrecoverableReplicaException>(Recover).Message, StringComparison.Ordinal);
        }
    }

    private static GroupConfiguration Founding(int count, string name)
    {
        NodeId[] nodes = [.. Enumerable.Range(1, count).Select(number => new NodeId((ulong)number))];
        return GroupFounding.TryFound("test", new(1), name, nodes, QuorumSystem.Majority([.. nodes.Select(GroupFounding.ReplicaOn)]), CrashRecovery.Instance, out _)!;
    }
}
