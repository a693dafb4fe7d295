using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Fitness;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Runtime;

namespace ActorPhysics.Nodes.Fitness;

/// <summary>Moves the leaders of an unfit node to fitter ones. It needs no disk, no thread pool and no config group. Used on the loop.</summary>
internal sealed class LeaderShedding(NodeCore node, PeerVitals peers)
{
    // Each transfer holds its group's writes up, so one that keeps failing is tried less and less often.
    private const int MaxDoublings = 5;

    private readonly Dictionary<GroupId, Attempts> _attempts = [];

    // A leader first waits to apply what it has logged, and then for its successor.
    private TimeSpan LongestTransfer => 2 * node.Options.Protocol.ElectionTimeout.Max;

    public void Review(FitnessLevel level, bool canStore)
    {
        if (level == FitnessLevel.Fit)
        {
            _attempts.Clear();
            return;
        }

        foreach (ReplicaActor leader in node.Leaders.Where(leader => canStore || CanOthersElect(leader)))
        {
            Shed(leader, isStalled: level == FitnessLevel.Stalled);
        }
    }

    /// <summary>To whom a stopping leader should hand over; <c>default</c> leaves the choice to it, unless that could be an unfit node.</summary>
    public NodeId FitSuccessorOf(ReplicaActor leader)
    {
        NodeId[] heirs = HeirsOf(leader);
        bool isAnyUnfit = heirs.Any(heir => peers.Of(heir) is { Level: not FitnessLevel.Fit });
        return isAnyUnfit ? Pick([.. heirs.Where(heir => peers.Of(heir) is { Level: FitnessLevel.Fit })], leader, attempt: 0) : default;
    }

    private static NodeId Pick(NodeId[] heirs, ReplicaActor leader, int attempt) =>
        heirs is [] ? default : heirs[(leader.Group.Value + (ulong)attempt) % (ulong)heirs.Length];

    private void Shed(ReplicaActor leader, bool isStalled)
    {
        Attempts tried = _attempts.GetValueOrDefault(leader.Group);
        TimeSpan pause = LongestTransfer * (isStalled ? 1 : 1 << Math.Clamp(tried.Count - 1, 0, MaxDoublings));
        NodeId successor = Pick(BetterHeirsOf(leader, isStalled), leader, tried.Count);
        if (successor == default || (tried.Count > 0 && node.Loop.Now < tried.Last + pause))
        {
            return;
        }

        bool hasTransferFailed = tried.Epoch == leader.Epoch;
        ReplicaMail order = isStalled && hasTransferFailed ? new StepDownMail() : new TransferMail(EffectInterpreter.Unanswered, successor);
        if (leader.TryTell(order, MailClass.Peer))
        {
            _attempts[leader.Group] = new Attempts(tried.Count + 1, node.Loop.Now, leader.Epoch);
        }
    }

    /// <summary>A slow node passes nothing to one on probation, so a load that makes each node slow in turn does not go round for ever.</summary>
    private NodeId[] BetterHeirsOf(ReplicaActor leader, bool isStalled)
    {
        NodeId[] storing = [.. HeirsOf(leader).Where(CanStore)];
        NodeId[] willing = [.. storing.Where(heir => peers.Of(heir) is { TakesLeaders: true })];
        return willing is [] && isStalled ? storing : willing;
    }

    private NodeId[] HeirsOf(ReplicaActor leader) =>
    [
        .. from member in OthersOf(leader)
           where leader.Configurations.Newest.MayLead(member.Replica) && leader.Engine.Stepper.Assignment?.InSync.Contains(member.Replica) != false
           select member.Node,
    ];

    /// <summary>A node that cannot store cannot vote either, and a leader that still serves some reads is better than none.</summary>
    private bool CanOthersElect(ReplicaActor leader)
    {
        QuorumSystem quorums = leader.Configurations.Newest.Quorums;
        ReplicaId[] voters = [.. OthersOf(leader).Where(member => CanStore(member.Node)).Select(member => member.Replica).Intersect(quorums.Members)];
        return quorums.IsAssigned || quorums.IsElectionQuorum(quorums.SetOf(voters));
    }

    private IEnumerable<Member> OthersOf(ReplicaActor leader) => leader.Configurations.Newest.Members.Where(member => member.Node != node.Id);

    private bool CanStore(NodeId peer) => peers.Of(peer) is { CanStore: true };

    private readonly record struct Attempts(int Count, MonotonicTime Last, LeaderEpoch Epoch);
}
