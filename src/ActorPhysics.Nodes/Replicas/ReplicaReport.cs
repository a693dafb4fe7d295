using System.Collections.Immutable;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Replication;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>What a replica reports of itself, on a node and in the simulator. Called on its loop.</summary>
internal static class ReplicaReport
{
    private const int MaxRuns = 32;
    private const int MaxConfigurations = 4;

    public static GroupStatus StatusOf(ReplicaActor actor, NodeId node, string name, string stoppedBecause)
    {
        LineStatus status = actor.Status;
        ConfigurationTrail trail = actor.Configurations;
        var own = new ReplicaStatus(
            status.Replica, node, RoleOf(actor, status), IsLocal: true,
            status.Boundaries.Appended, status.Boundaries.Durable, status.Boundaries.Applied, status.Boundaries.Committed,
            status.Boundaries.TrimmedThrough.Index, status.Boundaries.StableRead, LagEntries: 0, StateHash: null, stoppedBecause)
        {
            TailEpoch = status.Tail.Epoch,
        };
        IEnumerable<ReplicaStatus> peers = status.Peers.Select(peer => new ReplicaStatus(
            peer.Replica, actor.NodeOf(peer.Replica), RoleOf(trail.Newest, peer.Replica), IsLocal: false,
            default, peer.Match, default, default, default, default, peer.LagEntries, StateHash: null, StoppedBecause: ""));
        return actor.Describe(new GroupStatus(
            status.Group, status.Incarnation, name, status.ConfigEpoch, status.LeaderEpoch, status.Leader, actor.NodeOf(status.Leader), LeaderAddress: "", [own, .. peers])
        {
            Configuration = trail.Newest,
            IsConfigurationCommitted = actor.Engine.Stepper.IsConfigurationFinal,
            Ownership = actor.Ownership,
            SizeBytes = (ulong)status.SizeBytes,
            Transactions = actor.Transactions is { IsEmpty: false } transactions ? StatusOf(transactions) : [],
        });
    }

    public static ReplicaEvidence EvidenceOf(ReplicaActor actor) => new()
    {
        Runs = EpochRuns.TryCreate([.. actor.Engine.Log.Runs.Runs.TakeLast(MaxRuns)], out _) ?? EpochRuns.Empty,
        Leaders = [.. actor.Engine.RecentLeaders],
        Configurations = actor.Configurations.Placed is { Length: > 1 } trail ? [.. trail.TakeLast(MaxConfigurations).Select(placed => placed.Configuration)] : [],
        Reseeding = [.. actor.Status.Peers.Where(peer => peer.Mode == ReplicationMode.Snapshot).Select(peer => peer.Replica)],
        Handoffs = actor.Engine.State.Machine is ConfigMachine config
            ? [.. config.State.Handoffs.Values.Select(handoff => (handoff.Giver, handoff.Taker, handoff.Stage.ToString()))]
            : [],
    };

    private static ImmutableArray<TransactionStatus> StatusOf(TransactionTable transactions)
    {
        const int MaxListed = 100;
        IEnumerable<TransactionStatus> prepared = transactions.Prepared.Select(part => new TransactionStatus(part.Id, PartState.Prepared, part.Time, part.Parts));
        IEnumerable<TransactionStatus> open = transactions.OpenDecisions
            .Select(decision => new TransactionStatus(new TransactionPartId(decision.Id, PartNumber.Home), PartState.Committed, decision.Time, decision.Parts));
        return [.. prepared.Take(MaxListed).Concat(open.Take(MaxListed)).OrderBy(transaction => transaction.Id).Take(MaxListed)];
    }

    /// <summary>A leader knows a peer's role in the configuration, and not its role in elections.</summary>
    private static ReplicaRole RoleOf(GroupConfiguration configuration, ReplicaId replica) => configuration.Find(replica)?.Role switch
    {
        MemberRole.Learner => ReplicaRole.Learner,
        MemberRole.Witness => ReplicaRole.Witness,
        _ => ReplicaRole.Unknown,
    };

    private static ReplicaRole RoleOf(ReplicaActor actor, LineStatus status) => status.Role switch
    {
        _ when actor is { IsStopped: true } or { IsHalted: true, IsStateBroken: true } => ReplicaRole.Stopped,
        LineRole.Retired => ReplicaRole.Retired,
        _ when status.Damage is not null => ReplicaRole.Repairing,
        LineRole.Starting => ReplicaRole.Starting,
        LineRole.Follower => RoleOf(status.Configuration, status.Replica) is var place and not ReplicaRole.Unknown ? place : ReplicaRole.Follower,
        LineRole.PreCandidate => ReplicaRole.PreCandidate,
        LineRole.Candidate => ReplicaRole.Candidate,
        LineRole.Leader => ReplicaRole.Leader,
        _ => ReplicaRole.Unknown,
    };
}
