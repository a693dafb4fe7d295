using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Assignments;
using ActorPhysics.Protocol.Fingerprints;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Line.Replication;
using ActorPhysics.Protocol.Line.State;
using ActorPhysics.Protocol.Repair;
using ActorPhysics.Protocol.Retention;

namespace ActorPhysics.Protocol.Line.Roles;

/// <summary>
/// How a replica answers inputs while it is a follower, a candidate or the leader. Messages reach a role only after the gateway: they are of
/// this group, from a living member, and of the current epoch, unless the role is told otherwise.
/// </summary>
internal abstract class Role(ReplicaState state, IRoleSwitch roles)
{
    protected ReplicaState State { get; } = state;
    protected IRoleSwitch Roles { get; } = roles;

    public abstract LineRole Kind { get; }

    public abstract void Enter();

    /// <summary>Lets go of what the role owes: pending requests end, as far as their outcome is known.</summary>
    public virtual void Leave()
    {
    }

    public abstract void OnTimer(LineTimer timer);

    /// <summary>
    /// Under load, sets the election timer again until some round trips after <paramref name="due"/>, and one more for each voter whose turn comes earlier: random
    /// timeouts that are shorter than an election would split the vote. The timer fires in between, because the load may pass.
    /// </summary>
    /// <param name="turn">Null: by the position among the voters, rotated by the group.</param>
    protected bool PostponeElection(MonotonicTime due, int roundTrips, int? turn = null)
    {
        turn ??= (int)(((ulong)Math.Max(0, State.Position) + State.Configuration.Group.Value) % (ulong)State.Configuration.Quorums.Members.Length);
        MonotonicTime postponed = due + (State.Allowance.RoundTrip * (roundTrips + turn.Value));
        if (State.Allowance == default || State.Now >= postponed)
        {
            return false;
        }

        State.Emit(new SetTimer(LineTimer.Election, MonotonicTime.Min(postponed, State.Now + State.Options.ElectionTimeoutMaximum)));
        return true;
    }

    /// <summary>A message of the current epoch that only the leader of that epoch sends; the sender is already known as the leader.</summary>
    public virtual void OnLeaderMessage(LineMessage message)
    {
    }

    /// <summary>A request or an answer of a peer, in the current epoch.</summary>
    public virtual void OnPeerMessage(LineMessage message)
    {
    }

    /// <summary>Whether the replica takes part in its group's silence: it has no timer, and waits for an input.</summary>
    public virtual bool IsAsleep => false;

    /// <summary>Somebody in the group looks for a leader: whoever sleeps wakes.</summary>
    public virtual void OnDisturbed()
    {
    }

    /// <summary>Somebody looks for a leader who cannot win against this replica's log.</summary>
    public virtual void OnOutdone(ReplicaId peer)
    {
    }

    /// <summary>Whether leadership is on its way to or from this replica by the leader's own order: who takes commands is known in a moment.</summary>
    public virtual bool IsHandingOver => false;

    public virtual void OnDurable()
    {
    }

    /// <summary>Whether a command that comes behind these would be refused, because too much is uncommitted, or waits for a leader.</summary>
    public virtual bool IsOverloadedBehind(int waitingCommands, long waitingBytes) =>
        waitingBytes > State.Options.MaximumUncommittedBytes || waitingCommands > State.Options.MaximumUncommittedCommands;

    public virtual void OnWrite(WriteRequested write) =>
        State.Emit(new RefuseRequests(write.Requests, Refusal.NotLeader, State.Leader));

    public virtual void OnRead(ReadRequested read) => State.Emit(new RefuseRequests(read.Requests, Refusal.NotLeader, State.Leader));

    public virtual void OnTransfer(TransferRequested transfer) =>
        State.Emit(new RefuseRequests([transfer.Request], Refusal.NotLeader, State.Leader));

    public virtual void OnMembership(MembershipRequested change) =>
        State.Emit(new RefuseRequests([change.Request], Refusal.NotLeader, State.Leader));

    /// <summary>Under assigned authority: the assignment, if this role knows it.</summary>
    public virtual Assignment? Assignment => null;

    /// <summary>Under assigned authority: what keeps the group from taking writes, if this role knows.</summary>
    public virtual string? Obstacle => null;

    public virtual void OnConfigGroupAnswered(ConfigGroupAnswered answer)
    {
    }

    public virtual void OnPeerConnected(ReplicaId peer)
    {
    }

    public virtual void OnPeerDisconnected(ReplicaId peer)
    {
    }

    public virtual void OnSnapshotChunkRead(SnapshotChunkRead chunk)
    {
    }

    /// <summary>The lowest index that a running snapshot transfer still needs in the log; null without one.</summary>
    public virtual LogIndex? RetainsFrom => null;

    /// <summary>The same role in a fork of the replica.</summary>
    public abstract Role Fork(in RoleParts parts);

    public abstract void DigestTo(FingerprintBuilder digest);
}

/// <summary>The ways from one role to another; <see cref="LineReplica"/> is the switch.</summary>
internal interface IRoleSwitch
{
    /// <summary>Follow <paramref name="leader"/>, or nobody yet. A higher epoch than the current one is promised first.</summary>
    void Follow(LeaderEpoch epoch, ReplicaId leader, string reason);

    /// <summary>Ask whether an election could be won.</summary>
    void StandForPreVote(string reason);

    /// <summary>Open the next epoch and ask for votes.</summary>
    void StandForElection(bool leadershipTransfer, string reason);

    /// <summary>The epoch's leader hands over: give its successor, whose log ends at <paramref name="tail"/>, the vote for the next epoch, and wait to hear it.</summary>
    void VoteFor(ReplicaId successor, uint nonce, LogPosition tail);

    /// <summary>Lead the current epoch.</summary>
    void Lead(Core.Certificates.AuthorityCertificate authority, Assignment? assignment = null);

    /// <summary>Open the next epoch and ask the config group for it.</summary>
    void Claim(ReplicaId suspect);

    Applier Applier { get; }
}

/// <summary>The forked parts of a replica that its forked role refers to.</summary>
/// <param name="Receiver">Null before the replica first followed.</param>
internal readonly record struct RoleParts(ReplicaState State, IRoleSwitch Roles, LogReceiver? Receiver, SnapshotReceiver Snapshots, RepairSeeker Repair);
