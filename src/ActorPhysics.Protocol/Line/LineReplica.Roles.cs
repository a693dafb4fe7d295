using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Assignments;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Replication;
using ActorPhysics.Protocol.Line.Roles;

namespace ActorPhysics.Protocol.Line;

/// <content>The ways from one role to another.</content>
public sealed partial class LineReplica
{
    /// <inheritdoc cref="Role.Assignment"/>
    internal Assignment? Assignment => _role?.Assignment;

    /// <summary>Whether it is a primary that waits for no change of its in-sync set.</summary>
    internal bool IsSettledPrimary => _role is LeaderRole { IsSettledPrimary: true };

    /// <inheritdoc cref="Role.Obstacle"/>
    internal string? Obstacle => _role?.Obstacle;

    /// <inheritdoc cref="CandidacyChanged"/>
    internal bool StandsLast => _state.StandsLast;

    private bool IsAssigned => _state.Configuration.Quorums.IsAssigned;

    /// <inheritdoc/>
    public void Follow(LeaderEpoch epoch, ReplicaId leader, string reason)
    {
        if (epoch > _state.Epoch)
        {
            _state.Promise(epoch, ReplicaId.None);
        }

        if (_state.Leader == _state.Self && leader.IsNone)
        {
            // A leader that stepped down in its own epoch: nobody leads it any more.
            _state.Leader = ReplicaId.None;
        }

        _state.Leader = leader.IsNone ? _state.Leader : leader;
        if (_receiver?.Epoch != _state.Epoch)
        {
            // Within an epoch what is known to match stays known, whatever the replica was in between.
            _receiver = new LogReceiver(_state, _state.Epoch);
        }

        Become(new FollowerRole(_state, this, _receiver, _snapshots, _repair), reason);
    }

    /// <inheritdoc/>
    public void StandForPreVote(string reason) => Become(
        IsAssigned ? new PreClaimantRole(_state, this) : new PreCandidateRole(_state, this, justLostLeader: _role is FollowerRole && _state.Lost.Contains(_state.Leader)), reason);

    /// <inheritdoc/>
    public void StandForElection(bool leadershipTransfer, string reason) =>
        Become(IsAssigned ? new ClaimantRole(_state, this, ReplicaId.None, _state.Now + _state.PeerTimeout) : new CandidateRole(_state, this, leadershipTransfer), reason);

    /// <inheritdoc/>
    void IRoleSwitch.Claim(ReplicaId suspect) => Become(new ClaimantRole(_state, this, suspect, handOverEnds: _state.Now), "it is in sync, and no member objects");

    /// <inheritdoc/>
    void IRoleSwitch.VoteFor(ReplicaId successor, uint nonce, LogPosition tail) => _voter.Vote(successor, nonce, _state.Epoch.Next, tail);

    /// <inheritdoc/>
    void IRoleSwitch.Lead(AuthorityCertificate authority, Assignment? assignment) =>
        Become(new LeaderRole(_state, this, authority, assignment), assignment is null ? $"elected: {authority}" : $"assigned: {assignment}");

    private void StepDown()
    {
        if (_role is LeaderRole leader)
        {
            // Followers that sleep would not miss it.
            leader.OnDisturbed();
            Follow(_state.Epoch, ReplicaId.None, "its node is stalled");
        }
    }

    private void Retire(string reason)
    {
        _retired = true;
        LeaveRole();
        _applier.RefuseReads();
        _state.Emit(new RoleChanged(LineRole.Retired, _state.Epoch, ReplicaId.None, reason));
    }

    private void LeaveRole()
    {
        _role?.Leave();
        _role = null;
        _state.EndHandOver();
    }

    private void Become(Role role, string reason)
    {
        _role?.Leave();
        _role = role;
        if (role is not FollowerRole || !_state.Leader.IsNone)
        {
            _state.EndHandOver();
        }

        role.Enter();
        if (ReferenceEquals(_role, role))
        {
            _state.Emit(new RoleChanged(role.Kind, _state.Epoch, _state.Leader, reason));
        }
    }
}
