using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Monitoring;

/// <summary>How a replica failed on a command.</summary>
/// <param name="Applied">The entry before the command; null if the replica stopped, and does not know it.</param>
/// <param name="IsFirstAttempt">The replica has never applied the command, so this is no replay with other code.</param>
/// <param name="HadCaughtUp">The replica had caught up with its group in this run.</param>
internal readonly record struct CommandFailure(LogIndex? Applied, bool IsFirstAttempt, bool HadCaughtUp)
{
    /// <summary>Whether a state machine threw.</summary>
    public static bool IsCause(Exception? fault) => fault is InvariantViolationException { Invariant: "StateMachineTotal" };
}

/// <summary>
/// Tells a poisoned command, on which every member fails, from a build that cannot run its replica. It asks the other members until all have failed too.
/// Used on the loop. See docs/design/deployments.md.
/// </summary>
/// <param name="isCurrent">False once the replica runs again or is gone.</param>
internal sealed class PoisonCheck(NodeCore node, GroupConfiguration configuration, CommandFailure failure, Func<PoisonCheck, bool> isCurrent) : ITimerTarget
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);

    private readonly Dictionary<NodeId, Peer> _peers = configuration.Members
        .Where(member => member.Role != MemberRole.Witness && member.Node != node.Id).Select(member => member.Node).Distinct().ToDictionary(peer => peer, _ => Peer.Unknown);

    private int _unanswered;

    private enum Peer
    {
        Unknown,
        WentOn,
        Failed,
        Poisoned,
    }

    public ReplicaFitness Fitness => IsPoisoned ? ReplicaFitness.Poisoned : ReplicaFitness.Unfit;

    public bool HasSeenAllFail => _peers.Values.All(peer => peer is Peer.Failed or Peer.Poisoned);

    // A node that was ready stays so while it asks, or a poisoned command would take all nodes out of service for a moment.
    private bool IsPoisoned => !_peers.ContainsValue(Peer.WentOn) && (failure.IsFirstAttempt
        ? failure.HadCaughtUp || _peers.Count == 0 || _peers.Values.Any(peer => peer != Peer.Unknown)
        : _peers.ContainsValue(Peer.Poisoned) && !_peers.ContainsValue(Peer.Failed));

    public void Start() => node.Loop.SetTimer(node.Loop.Now, this, tag: 0);

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        NodeId[] open = isCurrent(this) ? [.. _peers.Where(peer => peer.Value != Peer.Poisoned).Select(peer => peer.Key)] : [];
        _unanswered = open.Length;
        foreach (NodeId peer in open)
        {
            node.Requests.Ask(peer, configuration.Group, RequestKind.Status, default, RequestTimeout, answer => OnAnswer(peer, answer));
        }
    }

    private void OnAnswer(NodeId peer, PeerAnswer answer)
    {
        if (answer.IsDone && NodeStatus.TryRead(answer.Result.Span, out NodeStatus? status)
            && LocalReplica.AllOf(status).FirstOrDefault(replica => replica.Group.Group == configuration.Group && replica.Group.Incarnation == configuration.Incarnation) is { } theirs)
        {
            _peers[peer] = Judge(theirs, _peers[peer]);
        }

        if (--_unanswered == 0)
        {
            node.Loop.SetTimer(node.Loop.Now + Interval, this, tag: 0);
        }
    }

    /// <summary>A peer that goes on after it had failed too runs the fix. The others must stay ready meanwhile, or its rollout could not proceed.</summary>
    private Peer Judge(LocalReplica theirs, Peer before)
    {
        bool hasFailed = theirs.Status.StoppedBecause.Length > 0;
        bool hasPassed = failure.Applied is { } applied ? theirs.Status.Applied > applied : !hasFailed && theirs.KnowsLeader && theirs.Group.Fitness == ReplicaFitness.Fit;
        return hasPassed ? (before == Peer.Failed ? before : Peer.WentOn)
            : !hasFailed || (failure.Applied is { } own && theirs.Status.Applied < own) ? before
            : theirs.Group.Fitness == ReplicaFitness.Poisoned ? Peer.Poisoned
            : Peer.Failed;
    }
}
