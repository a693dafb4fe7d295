using ActorPhysics.Core;
using ActorPhysics.Core.Assignments;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Fingerprints;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Records;
using ActorPhysics.Protocol.Line.Roles;
using ActorPhysics.Protocol.Line.State;

namespace ActorPhysics.Protocol.Assignments;

/// <summary>
/// Promises the next epoch, and once that is durable asks the config group for it until there is an answer. The promise fences the former primary, which needs
/// this replica for every commit and strong read.
/// </summary>
/// <param name="suspect">See <see cref="ClaimPrimary.Suspect"/>.</param>
/// <param name="handOverEnds">Until when requests wait here, because the former primary hands over.</param>
internal sealed class ClaimantRole(ReplicaState state, IRoleSwitch roles, ReplicaId suspect, MonotonicTime handOverEnds) : Role(state, roles)
{
    private RecordNumber _promise;
    private AskConfigGroup? _request;
    private bool _isUnanswered;

    public override LineRole Kind => LineRole.Candidate;

    public override bool IsHandingOver => State.Now < handOverEnds;

    public override string? Obstacle => _isUnanswered ? AssignmentText.NoConfigGroup : null;

    public override void Enter()
    {
        _promise = State.Promise(State.Epoch.Next, State.Self);
        OnTimer(LineTimer.Election);
    }

    public override void OnDurable() => Ask();

    public override void OnTimer(LineTimer timer)
    {
        if (timer == LineTimer.Election)
        {
            Ask();
            State.Emit(new SetTimer(LineTimer.Election, State.Now + (State.Options.ElectionTimeoutMinimum / 2) + State.Allowance.RoundTrip));
        }
    }

    public override void OnConfigGroupAnswered(ConfigGroupAnswered answer)
    {
        if (answer.Request != _request)
        {
            return;
        }

        (_request, _isUnanswered) = (null, answer.Assignment is null);
        if (answer.Assignment is not { } assignment)
        {
            return;
        }

        // The grant may be that of a run whose disk was lost since, so the log is checked here too.
        if (assignment.Names(State.Self, State.Epoch) && assignment.IsEligible(State.Self, State.Log.Tail))
        {
            Roles.Lead(Prove(assignment), assignment);
        }
        else
        {
            Roles.Follow(assignment.Epoch, ReplicaId.None, $"the claim was refused: {assignment}");
        }
    }

    public override Role Fork(in RoleParts parts) =>
        new ClaimantRole(parts.State, parts.Roles, suspect, handOverEnds) { _promise = _promise, _request = _request, _isUnanswered = _isUnanswered };

    public override void DigestTo(FingerprintBuilder digest)
    {
        digest.Add(suspect);
        digest.AddRemaining(handOverEnds);
        digest.Add(State.Journal.Awaited(_promise));
        digest.Add(_request is not null);
    }

    private void Ask()
    {
        if (State.Journal.Durable >= _promise)
        {
            GroupConfiguration own = State.Configuration;
            _request ??= State.AskConfigGroup(new ClaimPrimary(own.Group, own.Incarnation, State.Epoch, State.Self, State.Log.Tail, own.Quorums.Members, suspect));
        }
    }

    private AuthorityCertificate Prove(Assignment assignment)
    {
        GroupConfiguration own = State.Configuration;
        var evidence = new AuthorityEvidence(own.Group, own.Incarnation, own.Epoch, State.Epoch, State.Self, [new Vote(State.Self, State.Epoch, State.Self)])
        {
            AssignmentVersion = assignment.Version,
        };
        return AuthorityCertificate.TryProve(evidence, own, out CertificateRefusal? refusal)
            ?? throw new InvariantViolationException(InvariantNames.CertificateValidity, $"{assignment} proves no authority: {refusal}");
    }
}
