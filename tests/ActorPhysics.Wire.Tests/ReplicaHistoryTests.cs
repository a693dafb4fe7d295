using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.History;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Line.Records;

namespace ActorPhysics.Wire.Tests;

public sealed class ReplicaHistoryTests
{
    private static readonly GroupConfiguration Founding = Configuration(incarnation: 1, epoch: 1);

    [Fact]
    public void The_tree_has_the_trunk_the_tail_and_a_branch_that_was_pruned_before_a_restart()
    {
        ReplicaHistory leader = HistoryOf(
            1, Founding, Append(1, 1, 4), Append(2, 5, 6), new BranchPruned(new LogIndex(2), new LeaderEpoch(3)), Append(3, 3, 8), Commit(At(3, 7)));

        HistoryTree tree = ReplicaHistory.TreeOf(Founding.Group, [leader, HistoryOf(2, Founding)]);

        Assert.Empty(tree.Contradictions);
        Assert.Equal(At(3, 7), tree.Trunk.Frontier);
        Assert.Equal(At(3, 7), leader.ProveCommit()?.Frontier);
        Assert.Equal(At(3, 3), leader.Entry?.Coordinate.Position);
        Assert.Equal(
            [(HistoryFate.Pruned, At(1, 3), At(2, 6), 0), (HistoryFate.Wet, At(3, 8), At(3, 8), 1)],
            tree.Branches.OrderBy(branch => branch.First).Select(branch => (branch.Fate, branch.First, branch.Tip, branch.Holders.Length)));
    }

    [Fact]
    public void Two_trunks_contradict_each_other_unless_a_recovery_superseded_one()
    {
        ReplicaHistory first = HistoryOf(1, Founding, Append(1, 1, 3), Commit(At(1, 3)));
        ReplicaHistory rival = HistoryOf(2, Founding, Append(2, 1, 4), Commit(At(2, 4)));
        ReplicaHistory recovered = HistoryOf(2, Configuration(incarnation: 2, epoch: 9), Append(2, 1, 4));

        Assert.NotEmpty(ReplicaHistory.TreeOf(Founding.Group, [first, rival]).Contradictions);
        Assert.Same(recovered, Assert.Single(ReplicaHistory.Current([first, recovered])));
    }

    [Fact]
    public void A_log_remembers_only_the_latest_pruned_branches_above_its_base()
    {
        var log = new HistoryLog(default);
        for (ulong epoch = 1; epoch <= 100; epoch++)
        {
            Append(epoch, epoch, epoch + 1).Entries.ToList().ForEach(log.Append);
            log.PruneTo(new LogIndex(epoch));
        }

        Assert.Equal(32, log.Pruned.Count());
        log.TrimTo(new LogIndex(100));
        Assert.Equal(new LogStretch(At(100, 100), At(100, 101)), Assert.Single(log.Pruned));
    }

    private static ReplicaHistory HistoryOf(ulong replica, GroupConfiguration configuration, params HistoryEvent[] journal)
    {
        var promise = new EpochPromised(new LeaderEpoch(3), default, default);
        var recovered = RecoveredReplica.Fold(configuration, new RecordNumber(1), [promise, .. journal], new RecordNumber((ulong)journal.Length + 1), promise, damage: null);
        return ReplicaHistory.Decode(ReplicaHistory.Encode(new LineReplica(new ReplicaId(replica), new LineOptions(), recovered, randomSeed: 1), recovered.Log, new LogIndex(3)))!;
    }

    private static LogPosition At(ulong epoch, ulong index) => new(new LeaderEpoch(epoch), new LogIndex(index));

    private static EntriesAppended Append(ulong epoch, ulong first, ulong last) =>
        new([.. Enumerable.Sequence(first, last, 1ul).Select(index => new CommandEntry(At(epoch, index), new byte[1], 1, default))]);

    private static TrunkExtended Commit(LogPosition frontier) => new(CommitEvidence.Gather(Founding, frontier, new ReplicaId(1), [frontier.Index, frontier.Index]), frontier.Index);

    private static GroupConfiguration Configuration(ulong incarnation, ulong epoch) => GroupConfiguration.Create(
        new GroupId(1),
        new GroupIncarnation(incarnation),
        new ConfigEpoch(epoch),
        [new Member(new ReplicaId(1), new NodeId(1), MemberRole.Voter), new Member(new ReplicaId(2), new NodeId(2), MemberRole.Voter)],
        QuorumSystem.Create(new MajorityRule([new ReplicaId(1), new ReplicaId(2)]), CrashRecovery.Instance),
        CrashRecovery.Instance);
}
