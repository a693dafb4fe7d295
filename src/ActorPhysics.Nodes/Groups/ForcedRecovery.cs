using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Membership;
using ActorPhysics.Wire.Journal;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Groups;

/// <summary>
/// Restarts a group that lost its quorum from one surviving replica, on an operator's order (docs/design/recovery.md). The survivor's node writes a new first
/// replica and retires the old one. It notifies every other node until that node has retired its own. Used on the loop.
/// </summary>
internal sealed class ForcedRecovery(NodeCore node)
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MinBackoff = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMinutes(1);

    // Retry timers for connected nodes that have not acknowledged a recovery.
    private readonly Dictionary<(NodeId Node, GroupId Group), TimerHandle> _retries = [];
    private readonly QuorumProbe _probe = new(node.Requests, node.Directory, node.Ports.Network.IsConnected);

    /// <summary>When this process last recovered the config group, or any group of a cluster that has none; null if it never did.</summary>
    public MonotonicTime? ClusterRecoveredAt { get; private set; }

    /// <summary>Recovers a group from its replica here. A dry run only reports what is at risk.</summary>
    /// <param name="answer">Called once, on the loop. The plan is null unless the outcome is <see cref="ResponseOutcome.Ok"/>.</param>
    public void Recover(GroupId group, RecoverGroupOperation order, Action<HostingAnswer, RecoveryPlan?> answer)
    {
        if (ObjectionTo(group, order) is { } objection)
        {
            answer(objection, null);
            return;
        }

        _probe.Ask(node.Replicas.ActorOf(group)!.Status, whyItGoesOn =>
        {
            // Meanwhile the group may have found a leader, or another order may have come.
            HostingAnswer? refusal = whyItGoesOn is null ? ObjectionTo(group, order) : HostingAnswer.Refused(whyItGoesOn);
            if (refusal is null && node.Replicas.TryReserve(group))
            {
                Begin(node.Replicas.Find(group)!, order, answer);
            }
            else
            {
                answer(refusal ?? ReplicaManager.Busy(group), null);
            }
        });
    }

    /// <summary>Records a recovery that took place on another node, and retires the replica of the old incarnation.</summary>
    public void Learn(GroupRecovery recovery, Action<HostingAnswer> answer)
    {
        GroupPage page = node.Registry.Of(recovery.Group);
        if (page.End is not null || page.Recovery?.Configuration.Incarnation == recovery.Configuration.Incarnation)
        {
            answer(HostingAnswer.Done);
        }
        else if (page.Recovery is { } known && known.Configuration.Epoch >= recovery.Configuration.Epoch)
        {
            answer(HostingAnswer.Conflict($"here {known}; two recoveries of one group exclude each other"));
        }
        else if (!node.Replicas.TryReserve(recovery.Group))
        {
            answer(ReplicaManager.Busy(recovery.Group));
        }
        else
        {
            // If an earlier attempt failed to write, the replica is stopped already and still in the registry.
            List<RegistryItem> items = [new RecoveryItem(recovery)];
            if ((node.Replicas.Remove(recovery.Group)?.Stream ?? page.Resident?.Replica) is { } old)
            {
                items.Add(new HostingEntry(old, HostingState.Retired, recovery.ToString()));
            }

            NodeLog.RecoveredElsewhere(node.Logger, recovery.Group.ToString(), recovery.ToString());
            node.RunBlocking(() => node.Registry.Write(items), fault =>
            {
                node.Replicas.Release(recovery.Group);
                answer(ReplicaManager.AnswerAfter(fault));
            });
        }
    }

    public void OnPeerConnected(NodeId peer)
    {
        foreach (GroupId group in node.Registry.Pages.Keys)
        {
            Notify(peer, group, MinBackoff);
        }
    }

    /// <summary>Tells a peer of the group's last recovery, if there was one. Repeating it is harmless.</summary>
    private void Notify(NodeId peer, GroupId group, TimeSpan backoff)
    {
        if (_retries.Remove((peer, group), out TimerHandle timer))
        {
            node.Loop.CancelTimer(timer);
        }

        if (node.Registry.Of(group) is not { Recovery: { } recovery, Resident: not null })
        {
            return;
        }

        node.Requests.Ask(peer, group, RequestKind.GroupRecovered, RecoveryCodec.Encode(recovery), RequestTimeout, answer =>
        {
            if (!answer.IsDone && backoff == MinBackoff)
            {
                NodeLog.RecoveryNotHeard(node.Logger, peer.ToString(), group.ToString(), $"{answer.Outcome} {answer.Detail}");
            }

            if (!answer.IsDone && node.Ports.Network.IsConnected(peer) && !_retries.ContainsKey((peer, group)))
            {
                _retries.Add((peer, group), node.Loop.SetTimer(node.Loop.Now + backoff, new Retry(this, peer, group, backoff * 2 < MaxBackoff ? backoff * 2 : MaxBackoff), tag: 0));
            }
        });
    }

    private HostingAnswer? ObjectionTo(GroupId id, RecoverGroupOperation order)
    {
        if (node.Replicas.Find(id) is not { } group)
        {
            return new HostingAnswer(ResponseOutcome.NoSuchGroup, "no replica of that group lives here");
        }

        if (group.Actor is not { IsStopped: false, IsStateBroken: false } replica)
        {
            return HostingAnswer.Refused($"the replica is stopped: {group.StoppedBecause ?? "its journal is being read"}");
        }

        // A candidate remembers the leader that it lost. A learner never stands, so the link decides.
        LineStatus status = replica.Status;
        bool hearsLeader = status.Role is LineRole.Follower && !status.Leader.IsNone && node.Ports.Network.IsConnected(replica.LeaderNode);
        string? refusal = !order.IsDryRun && !order.AcceptsLoss ? "the order does not say that the loss is accepted"
            : status.Role is LineRole.Leader ? "the group has a leader, and it is here: nothing is lost"
            : hearsLeader ? $"the group has a leader: {status.Leader} on {replica.LeaderNode}"
            : status.Role is LineRole.Retired || group.RetiredBecause is not null ? "the replica is retired: it does not know what became of the group since"
            : status.Damage is not null ? $"the replica is damaged itself: {status.Damage}"
            : status.Configuration.Find(status.Replica) is not { Role: not MemberRole.Witness } ? "the replica is no member that has the group's state"
            : null;
        if (refusal is not null)
        {
            return HostingAnswer.Refused(refusal);
        }

        bool isAsSeen = status.Incarnation == order.Incarnation && status.Replica == order.Replica && status.Tail == order.Tail;
        return isAsSeen ? null : HostingAnswer.Conflict($"{status.Replica} of incarnation {status.Incarnation} ends at {status.Tail} now: look again");
    }

    private void Begin(HostedGroup survivor, RecoverGroupOperation order, Action<HostingAnswer, RecoveryPlan?> answer)
    {
        // Members that are cut off may have used further ids, or may yet.
        ulong gap = node.Ports.Replicas.MayShareStorage ? 1000UL : 1;
        var successor = new ReplicaId(checked(Math.Max(node.Replicas.HighestOf(survivor.Id).Value, survivor.Actor!.Configurations.Newest.HighestReplica.Value) + gap));
        var incarnation = new GroupIncarnation(node.Random.NextBits() | 1);
        if (!order.IsDryRun)
        {
            NodeLog.BegunAnew(node.Logger, survivor.Name, order.Replica.ToString(), order.Tail.ToString());
            node.Replicas.Remove(survivor.Id);
        }

        (HostingAnswer Outcome, RecoveryPlan? Plan, HostedGroup? Successor) result = default;
        node.RunBlocking(() => result = Rebuild(survivor, successor, incarnation, order), fault =>
        {
            node.Replicas.Release(survivor.Id);
            if (result.Successor is { } loaded)
            {
                node.Replicas.Replace(loaded);
                if (!node.Options.Config.IsOn || survivor.Id == node.Options.Config.Group)
                {
                    ClusterRecoveredAt = node.Loop.Now;
                }

                foreach (NodeId peer in node.Directory.Others)
                {
                    Notify(peer, survivor.Id, MinBackoff);
                }
            }

            HostingAnswer outcome = fault is null ? result.Outcome
                : order.IsDryRun ? ReplicaManager.AnswerAfter(fault)
                : new HostingAnswer(ResponseOutcome.Unknown, $"{fault.Message} The group is out of service here. Restart the node, then check its status.");
            answer(outcome, result.Plan);
        });
    }

    /// <summary>Reads the survivor from storage and writes its successor. Blocks.</summary>
    private (HostingAnswer, RecoveryPlan?, HostedGroup?) Rebuild(HostedGroup survivor, ReplicaId successor, GroupIncarnation incarnation, RecoverGroupOperation order)
    {
        using ReplicaStorage source = node.Ports.Replicas.Open(survivor.Stream);
        RecoveredState state = ReplicaRecovery.Recover(survivor.Settings, survivor.Origin.Founding, source.Journal, source.Snapshots, source.HasRun);
        try
        {
            return Rebuild(survivor, state, successor, incarnation, order);
        }
        finally
        {
            state.State.Close();
        }
    }

    private (HostingAnswer, RecoveryPlan?, HostedGroup?) Rebuild(
        HostedGroup survivor, RecoveredState state, ReplicaId successor, GroupIncarnation incarnation, RecoverGroupOperation order)
    {
        RecoveredReplica replica = state.Replica;
        var plan = new RecoveryPlan(replica.Log.Tail, replica.CommittedThrough, ReplicaRebirth.EntriesAtRisk(replica), Done: null);
        if (order.IsDryRun)
        {
            return (HostingAnswer.Done, plan, null);
        }

        if (replica.Damage is not null || replica.Log.Tail != order.Tail)
        {
            return (HostingAnswer.Conflict($"on its disk the replica ends at {replica.Log.Tail}{(replica.Damage is { } damage ? $", and it is damaged: {damage.Reason}" : "")}"), null, null);
        }

        GroupConfiguration last = replica.Configuration;
        ConfigEpoch highest = last.Epoch > order.HighestConfigEpoch ? last.Epoch : order.HighestConfigEpoch;
        QuorumRule rule = last.Quorums.IsAssigned ? new AssignedRule([successor], last.Quorums.MinInSync) : new MajorityRule([successor]);
        QuorumSystem alone = QuorumSystem.TryCreate(rule, last.FailureModel, out QuorumRefusal? refusal) ?? throw new InvalidOperationException(refusal!.Explanation);
        GroupConfiguration configuration = GroupConfiguration.Create(last.Group, incarnation, highest.Next, [new Member(successor, node.Id, MemberRole.Voter)], alone, last.FailureModel);
        var recovery = new GroupRecovery(last.Incarnation, survivor.Replica, replica.Log.Tail, replica.CommittedThrough, configuration, node.Clock.WallTime);
        HostedGroup hosted = node.Replicas.Create(GroupOrigin.Of(survivor.Origin, recovery), successor);

        // Recorded as retired first, so that a half-written successor never runs and its id is not used twice.
        node.Registry.Write(new HostingEntry(hosted.Stream, HostingState.Retired, "a recovery of the group was not finished"));
        using (ReplicaStorage target = node.Ports.Replicas.Open(hosted.Stream))
        {
            if (target.IsForeign)
            {
                throw new InvalidOperationException($"Another node stores {hosted.Stream} in the same database.");
            }

            ReplicaRebirth.Write(state, recovery, target.Journal, target.Snapshots);
        }

        node.Registry.Write(
            new RecoveryItem(recovery), new HostingEntry(survivor.Stream, HostingState.Retired, recovery.ToString()), new HostingEntry(hosted.Stream, HostingState.Hosted, ""));
        hosted.Load();
        return (HostingAnswer.Done, plan with { Done = recovery }, hosted);
    }

    private sealed record Retry(ForcedRecovery Owner, NodeId Peer, GroupId Group, TimeSpan Backoff) : ITimerTarget
    {
        public void TimerFired(TimerHandle timer, ulong tag) => Owner.Notify(Peer, Group, Backoff);
    }
}
