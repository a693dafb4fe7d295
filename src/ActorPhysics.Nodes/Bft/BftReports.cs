using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Boundaries;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Bft;
using ActorPhysics.Protocol.Bft;
using ActorPhysics.Wire.Bft;
using ActorPhysics.Wire.Protos.Bft;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Nodes.Bft;

/// <summary>Describes a member for <c>status</c>, <c>diagnose</c> and <c>describe</c>.</summary>
internal static class BftReports
{
    public static GroupStatus StatusOf(HostedBftMember member)
    {
        (NodeCore node, BftDriver? driver) = (member.Node, member.Driver);
        BftMemberState? state = driver?.Replica.State;
        NodeId leader = state is { IsViewStarted: true, MayVote: true } && driver is { IsImporting: false, Replica.CatchUp.HasHeardQuorum: true } ? state.Leader : default;
        ReplicaRole role = driver is null ? (member.StoppedBecause is null ? ReplicaRole.Starting : ReplicaRole.Stopped)
            : driver.Bar is not null ? ReplicaRole.Stopped
            : leader == default ? ReplicaRole.Candidate
            : leader == node.Id ? ReplicaRole.Leader
            : ReplicaRole.Follower;
        BoundariesView at = driver?.Boundaries ?? default;
        var own = new ReplicaStatus(
            member.Stream.Replica, node.Id, role, IsLocal: true, at.Appended, at.Durable, at.Applied, at.Committed, at.TrimmedThrough.Index, at.StableRead, 0, null,
            member.StoppedBecause ?? (driver?.Bar is { } bar ? $"it {bar}" : ""));
        IEnumerable<ReplicaStatus> peers = role == ReplicaRole.Leader ? driver!.Replica.CatchUp.Peers.Select(peer => PeerOf(peer.Key, peer.Value.Committed, at.Committed)) : [];
        string? fullOutbox = driver?.Executor.State.Outbox.IsFull == true ? $"Its outbox is full, so it refuses writes: {BftRefusals.Effects}." : null;
        return new GroupStatus(
            member.Stream.Group, member.Founding.Incarnation, member.Name, member.Founding.Epoch, new LeaderEpoch(state?.View ?? 0),
            GroupFounding.ReplicaOn(leader), leader, LeaderAddress: "", [own, .. peers])
        {
            Configuration = member.Founding,
            IsConfigurationCommitted = true,
            Obstacle = state is { IsAdmitted: false, IsBarred: false } ? "it votes once a quorum of the members has told it what they hold of its key"
                : driver is { IsImporting: true } ? "it serves once a quorum of the members has restored the same backup"
                : "",
            Warnings = [.. new[] { driver?.Executor.State.Queries.Mistake, driver?.SnapshotRefusal, fullOutbox }.OfType<string>()],
            SizeBytes = (ulong)(driver?.SizeBytes ?? 0),
            StateBytes = (ulong)member.StateBytes,
            QuotaReached = member.QuotaReached ?? "",
            Activity = driver?.Executor is { } executor ? new(executor.Commands, executor.Reads, default, (uint)executor.State.Outbox.Pending.Count, 0) : null,
            Divergence = driver?.Replica.Checkpoints.DivergedAt is > 0 and var index ? $"the state of {node.Id} at index {index} is not the one that a quorum signed" : "",
        };
    }

    public static MemberEvidence EvidenceOf(HostedBftMember member) => new()
    {
        Group = member.Stream.Group.Value,
        PublicKeys = member.Keys.MembersText,
        Equivocations = { member.Driver?.Replica.State.Equivocations.Values.Select(BftCodec.ToMessage) ?? [] },
        UncertifiedCheckpoints = (uint)(member.Driver?.Replica.Checkpoints.Pending.Count ?? 0),
        WaitingRequests = (uint)(member.Driver?.Replica.Pool.Count ?? 0),
        Barred = member.Driver?.Bar is not null,
        KeyChanges = { GroupOf(member).Changes.Select(change => ByteString.CopyFrom(BftCodec.Encode(change))) },
    };

    /// <summary>The answers to the sixteen design points, in order.</summary>
    public static string[] DesignOf(HostedBftMember member)
    {
        (BftGroup group, BftOptions options) = (GroupOf(member), member.Options);
        return
        [
            $"The state machine '{member.Machine.Name}', version {member.Machine.Version}, in memory. Commands and reads are linearizable.",
            "A line of blocks, one in flight at a time.",
            $"Byzantine: {group.Faults} of {group.Members.Length} members may behave arbitrarily. Votes are signed with ECDSA P-256, and durable before they are sent.",
            $"The members lead the views in turn. A view ends when {group.QuorumSize} members complain, and the next begins with their signed locks (PBFT).",
            $"A block commits with {group.QuorumSize} signed prepare votes and then {group.QuorumSize} signed commit votes of one view.",
            "T ≤ A ≤ C ≤ E and D ≤ E. C moves only by a commit certificate, and T only by a checkpoint certificate.",
            $"A checkpoint every {options.CheckpointBytes} bytes of log, less often for a large state. The log is trimmed once {group.QuorumSize} members have signed the snapshot's hash.",
            "One group outside any space. It is never split or moved.",
            $"{string.Join(", ", group.Members)}, with the key fingerprint {group.Domain} and {group.ChangeCount} key change(s) since. A key change needs {group.QuorumSize} approvals and a commit. The node ids never change.",
            $"Serializable within the group. Others are refused: {BftRefusals.Transactions}.",
            $"None: {BftRefusals.Effects}.",
            $"Strong reads only, ordered in the log. A client believes {group.WeakQuorumSize} matching signed replies. Lease and follower reads are refused: they would trust a single node.",
            "Every command and every read is coordinated.",
            "Clients sign and retry their commands. Sessions apply each once, even if a leader replays it.",
            $"Safety needs no clock. Progress needs timely messages, and members' clocks within {BftOptions.MaxClockSkewMs / 1000} s of each other.",
            $"Needs {group.QuorumSize} honest members that reach each other. A leader that leaves the oldest request waiting for {(long)(options.Tick * options.TimeoutTicks).TotalMilliseconds} ms is replaced.",
        ];
    }

    private static BftGroup GroupOf(HostedBftMember member) => member.Driver?.Replica.State.Group ?? member.Keys.Rules;

    private static ReplicaStatus PeerOf(NodeId peer, ulong claimed, LogIndex committed)
    {
        LogIndex at = LogIndex.Min(new LogIndex(claimed), committed);
        return new ReplicaStatus(GroupFounding.ReplicaOn(peer), peer, ReplicaRole.Follower, IsLocal: false, at, at, default, at, default, default, committed.Value - at.Value, null, "");
    }
}
