using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Fingerprints;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Line.Roles;
using ActorPhysics.Protocol.Line.State;

namespace ActorPhysics.Protocol.Assignments;

/// <summary>
/// Hears no primary, and finds out whether to claim the next epoch, without disturbing the current one. It reads the assignment and asks for pre-votes. Safety
/// needs none of them: a refusal only makes it give way to a primary that lives, or to a longer log.
/// </summary>
internal sealed class PreClaimantRole(ReplicaState state, IRoleSwitch roles) : Role(state, roles)
{
    private MemberSet _granted;
    private MemberSet _refused;
    private AskConfigGroup? _request;
    private Assignment? _assignment;
    private bool _isUnanswered;
    private MonotonicTime _due;

    public override LineRole Kind => LineRole.PreCandidate;

    public override Assignment? Assignment => _assignment;

    public override string? Obstacle =>
        _isUnanswered ? AssignmentText.NoConfigGroup
        : _assignment is null || _assignment.IsEligible(State.Self, State.Log.Tail) ? null
        : _assignment.InSync.IsEmpty ? "the group was recovered by force from another replica"
        : _assignment.InSync.Contains(State.Self) ? "this in-sync member has lost its data, and cannot become primary"
        : $"waiting for an in-sync member ({AssignmentText.Nodes(_assignment.InSync, State.Configuration)}) to become primary; this replica may lack acknowledged writes";

    private QuorumSystem Quorums => State.Configuration.Quorums;

    public override void Enter() => BeginRound();

    public override void OnTimer(LineTimer timer)
    {
        if (timer == LineTimer.Election && !PostponeElection(_due, roundTrips: 1) && !TryClaim(hasWaited: true))
        {
            BeginRound();
        }
    }

    public override void OnPeerConnected(ReplicaId peer) => AskPeer(peer);

    public override void OnOutdone(ReplicaId peer) => AskPeer(peer);

    public override void OnPeerMessage(LineMessage message)
    {
        if (message is PreVoteAnswer answer && answer.ProspectiveEpoch == State.Epoch.Next)
        {
            MemberSet voter = Quorums.SetOf(message.Envelope.From);
            (_granted, _refused) = answer.Granted ? (_granted.Union(voter), _refused.Except(voter)) : (_granted.Except(voter), _refused.Union(voter));
            TryClaim(hasWaited: false);
        }
    }

    public override void OnConfigGroupAnswered(ConfigGroupAnswered answer)
    {
        if (answer.Request != _request)
        {
            return;
        }

        (_request, _assignment, _isUnanswered) = (null, answer.Assignment, answer.Assignment is null);
        if (_assignment is not null && _assignment.Epoch > State.Epoch)
        {
            Roles.Follow(_assignment.Epoch, ReplicaId.None, $"the config group has assigned {_assignment}");
        }
        else
        {
            TryClaim(hasWaited: false);
        }
    }

    public override Role Fork(in RoleParts parts) => new PreClaimantRole(parts.State, parts.Roles)
    {
        _granted = _granted,
        _refused = _refused,
        _request = _request,
        _assignment = _assignment,
        _isUnanswered = _isUnanswered,
        _due = _due,
    };

    public override void DigestTo(FingerprintBuilder digest)
    {
        digest.Add(_granted, Quorums);
        digest.Add(_refused, Quorums);
        digest.Add(_request is not null);
        digest.AddAssignment(_assignment);
    }

    private void BeginRound()
    {
        (_granted, _refused) = (Quorums.SetOf(State.Self), MemberSet.Empty);
        foreach (Member member in State.Configuration.Members)
        {
            AskPeer(member.Replica);
        }

        _request ??= State.AskConfigGroup(command: null);
        _due = State.Now + State.Random.Between(State.Options.ElectionTimeoutMinimum / 2, State.Options.ElectionTimeoutMaximum / 2);
        State.Emit(new SetTimer(LineTimer.Election, _due));
    }

    private void AskPeer(ReplicaId peer)
    {
        if (peer != State.Self)
        {
            State.SendNow(new PreVoteRequest(State.EnvelopeTo(peer), State.Epoch.Next, State.Log.Tail));
        }
    }

    /// <param name="hasWaited">The round is over, so members that have not answered count as failed.</param>
    private bool TryClaim(bool hasWaited)
    {
        if (_assignment is not { } known || !known.IsEligible(State.Self, State.Log.Tail))
        {
            return false;
        }

        MemberSet inSync = known.Version == 0 ? Quorums.All : Quorums.SetOf(known.InSync.AsSpan());
        MemberSet silent = inSync.Except(_granted);
        MemberSet awaited = State.Lost.Contains(State.Leader) ? silent.Except(Quorums.SetOf(State.Leader)) : silent;
        if (!inSync.Intersect(_refused).IsEmpty || !(hasWaited || awaited.IsEmpty))
        {
            return false;
        }

        Roles.Claim(suspect: silent.Contains(Quorums.PositionOf(known.Primary)) ? known.Primary : ReplicaId.None);
        return true;
    }
}
