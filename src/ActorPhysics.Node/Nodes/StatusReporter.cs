using System.Buffers;
using System.Collections.Immutable;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Nodes;

/// <summary>Reports the status of the node's replicas. Used on the loop; states are hashed off it.</summary>
internal sealed class StatusReporter(NodeCore node)
{
    /// <summary>Reads the status now, and calls <paramref name="answer"/> on the loop: at once, or when the hashes are ready.</summary>
    /// <param name="only">One group, or <c>default</c> for all.</param>
    public void Answer(Requester requester, GroupId only, bool withStateHash, Action<ReadOnlyMemory<byte>> answer)
    {
        NodeStatus status = Read(only, requester);
        if (!withStateHash)
        {
            answer(Encode(status));
            return;
        }

        IEnumerable<ReplicaActor> readable = node.Replicas.Actors
            .Where(replica => replica is { IsStopped: false, IsStateBroken: false, KeepsState: true } && (only == default || replica.Group == only));
        node.Ports.Worker.Start(new HashJob(status, [.. readable.Select(replica => (replica, replica.CaptureState()))], answer), node.Loop);
    }

    /// <param name="requester">Decides which addresses of nodes the status names.</param>
    public NodeStatus Read(GroupId only = default, Requester? requester = null) =>
        new(node.Id, node.Local.Cluster, node.Local.Run, node.Local.Software, [.. OriginsOf(only).Select(origin => StatusOf(origin, requester)).OfType<GroupStatus>()])
        {
            Nodes = [.. node.Directory.Nodes.Select(known => known with { Address = node.Directory.TextOf(known.Node, requester) })],
            ConfigGroup = node.Options.Config.Group,
            GroupsStarted = node.Startup.Progress.Started,
            GroupsToStart = node.Startup.Progress.Total,
            GroupsSilent = only == default ? node.Replicas.Actors.Count(replica => replica.IsQuiescent) : 0,
        };

    private IEnumerable<GroupOrigin> OriginsOf(GroupId only) => only == default ? node.Origins.All : node.Origins.TryFind(only, out GroupOrigin? origin) ? [origin] : [];

    private GroupStatus? StatusOf(GroupOrigin origin, Requester? requester)
    {
        ImmutableArray<ReplicaStatus> inactive = [.. node.Registry.Of(origin.Id).Entries
            .Where(entry => entry.State == HostingState.Retired).Select(entry => Inactive(entry.Replica.Replica, ReplicaRole.Retired, entry.Reason))];
        HostedGroup? group = node.Replicas.Find(origin.Id);
        if (group?.Actor is { } actor)
        {
            return StatusOf(group, actor, inactive, requester);
        }

        if (group is not null)
        {
            inactive = inactive.Insert(0, Inactive(group.Replica, group.StoppedBecause is null ? ReplicaRole.Starting : ReplicaRole.Stopped, group.StoppedBecause ?? ""));
        }

        // Without a running replica the configuration is unknown.
        return inactive.IsEmpty ? null : new GroupStatus(origin.Id, origin.Founding.Incarnation, origin.Name, default, default, ReplicaId.None, default, "", inactive)
        {
            HighestReplicaHere = node.Replicas.HighestOf(origin.Id),
        };
    }

    private GroupStatus StatusOf(HostedGroup group, ReplicaActor actor, ImmutableArray<ReplicaStatus> retired, Requester? requester)
    {
        LineStatus status = actor.Status;
        ConfigurationTrail trail = actor.Configurations;
        ImmutableArray<ReplicaStatus>.Builder replicas = ImmutableArray.CreateBuilder<ReplicaStatus>();
        replicas.Add(Own(group, status));
        foreach (PeerStatus peer in status.Peers)
        {
            replicas.Add(new ReplicaStatus(
                peer.Replica, actor.NodeOf(peer.Replica), RoleOf(trail.Newest, peer.Replica), IsLocal: false,
                default, peer.Match, default, default, default, default, peer.LagEntries, StateHash: null, StoppedBecause: ""));
        }

        replicas.AddRange(retired.Where(replica => replica.Replica != status.Replica));
        NodeId leader = actor.NodeOf(status.Leader);
        return actor.Describe(new GroupStatus(
            status.Group, status.Incarnation, group.Name, status.ConfigEpoch, status.LeaderEpoch, status.Leader,
            leader, node.Directory.TextOf(leader, requester), replicas.ToImmutable())
        {
            Configuration = trail.Newest,
            IsConfigurationCommitted = trail.NewestFrom <= status.Boundaries.Committed,
            HighestReplicaHere = node.Replicas.HighestOf(status.Group),
            Ownership = actor.Ownership,
            Activity = new((ulong)group.Commands, group.Traffic.Reads, group.Traffic.WriteLatency, (uint)actor.Outbox.Pending.Count, (uint)actor.Outbox.Dead.Count),
            SizeBytes = (ulong)status.SizeBytes,
            Transactions = actor.Transactions is { IsEmpty: false } transactions ? StatusOf(transactions) : [],
        });
    }

    private static ImmutableArray<TransactionStatus> StatusOf(TransactionTable transactions)
    {
        const int MaxListed = 100;
        IEnumerable<TransactionStatus> prepared = transactions.Prepared.Select(part => new TransactionStatus(part.Id, PartState.Prepared, part.Time, part.Parts));
        IEnumerable<TransactionStatus> open = transactions.OpenDecisions
            .Select(decision => new TransactionStatus(new TransactionPartId(decision.Id, PartNumber.Home), PartState.Committed, decision.Time, decision.Parts));
        return [.. prepared.Take(MaxListed).Concat(open.Take(MaxListed)).OrderBy(transaction => transaction.Id).Take(MaxListed)];
    }

    private ReplicaStatus Own(HostedGroup group, LineStatus status) => new(
        status.Replica, node.Id, RoleOf(group, status), IsLocal: true,
        status.Boundaries.Appended, status.Boundaries.Durable, status.Boundaries.Applied, status.Boundaries.Committed,
        status.Boundaries.TrimmedThrough.Index, status.Boundaries.StableRead,
        LagEntries: 0, StateHash: null, StoppedBecause: group.StoppedBecause ?? group.RetiredBecause ?? "")
    {
        TailEpoch = status.Tail.Epoch,
    };

    private ReplicaStatus Inactive(ReplicaId replica, ReplicaRole role, string reason) =>
        new(replica, node.Id, role, IsLocal: true, default, default, default, default, default, default, LagEntries: 0, StateHash: null, StoppedBecause: reason);

    /// <summary>A leader knows a peer's role in the configuration, and not its role in elections.</summary>
    private static ReplicaRole RoleOf(GroupConfiguration configuration, ReplicaId replica) => configuration.Find(replica)?.Role switch
    {
        MemberRole.Learner => ReplicaRole.Learner,
        MemberRole.Witness => ReplicaRole.Witness,
        _ => ReplicaRole.Unknown,
    };

    private static ReplicaRole RoleOf(HostedGroup group, LineStatus status) => status.Role switch
    {
        _ when group.Actor is { IsStopped: true } or { IsHalted: true, IsStateBroken: true } => ReplicaRole.Stopped,
        LineRole.Retired => ReplicaRole.Retired,
        _ when status.Damage is not null => ReplicaRole.Repairing,
        LineRole.Starting => ReplicaRole.Starting,
        LineRole.Follower => RoleOf(status.Configuration, status.Replica) is var place and not ReplicaRole.Unknown ? place : ReplicaRole.Follower,
        LineRole.PreCandidate => ReplicaRole.PreCandidate,
        LineRole.Candidate => ReplicaRole.Candidate,
        LineRole.Leader => ReplicaRole.Leader,
        _ => ReplicaRole.Unknown,
    };

    private static ReadOnlyMemory<byte> Encode(NodeStatus status)
    {
        var output = new ArrayBufferWriter<byte>();
        status.WriteTo(output);
        return output.WrittenMemory;
    }

    private sealed class HashJob(
        NodeStatus status, List<(ReplicaActor Replica, ReplicatedStateCapture Capture)> captures, Action<ReadOnlyMemory<byte>> answer) : IBackgroundJob
    {
        private readonly List<(ReplicaActor Replica, InvariantViolationException Fault)> _broken = [];
        private NodeStatus _status = status;

        public void Run()
        {
            var hashes = new SortedDictionary<GroupId, AppliedStateHash>();
            foreach ((ReplicaActor replica, ReplicatedStateCapture capture) in captures)
            {
                using (capture)
                {
                    try
                    {
                        hashes.Add(replica.Group, new AppliedStateHash(capture.ComputeHash().Value, capture.Applied.Index));
                    }
                    catch (InvariantViolationException fault)
                    {
                        // Hashing found the state damaged, so the replica must stop.
                        _broken.Add((replica, fault));
                    }
                }
            }

            _status = _status with { Groups = [.. _status.Groups.Select(group => WithHash(group, hashes))] };
        }

        // The status is sent without hashes.
        public void Failed(Exception fault)
        {
        }

        public void RunOnLoop()
        {
            foreach ((ReplicaActor replica, InvariantViolationException fault) in _broken)
            {
                replica.Break(fault);
            }

            answer(Encode(_status));
        }

        private static GroupStatus WithHash(GroupStatus group, SortedDictionary<GroupId, AppliedStateHash> hashes) =>
            hashes.TryGetValue(group.Group, out AppliedStateHash hash)
                ? group with { Replicas = [.. group.Replicas.Select(replica => replica is { IsLocal: true, Role: not ReplicaRole.Retired } ? replica with { StateHash = hash } : replica)] }
                : group;
    }
}
