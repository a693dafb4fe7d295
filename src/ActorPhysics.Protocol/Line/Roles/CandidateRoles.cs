using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Fingerprints;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Line.Records;
using ActorPhysics.Protocol.Line.State;

namespace ActorPhysics.Protocol.Line.Roles;

/// <summary>Asks whether an election could be won, without opening an epoch (Raft thesis §9.6).</summary>
/// <param name="justLostLeader">This is the first attempt since the leader's connection broke. A voter that refuses may only be late to notice, and is soon asked again.</param>
internal sealed class PreCandidateRole(ReplicaState state, IRoleSwitch roles, bool justLostLeader) : Role(state, roles)
{
    private MemberSet _granted = MemberSet.Empty;
    private MemberSet _refused = MemberSet.Empty;
    private LeaderEpoch _prospective;
    private MonotonicTime _due;
    private bool _hasConsent;

    public override LineRole Kind => LineRole.PreCandidate;

    private bool RetriesRefusals => justLostLeader && _refused != MemberSet.Empty && State.Now < _due;

    private bool LacksFounder =>
        State.Options.NeedsAllFounders && State.Log.End == LogIndex.Zero && _granted.Count < State.Configuration.Quorums.Members.Length;

    private bool LacksConsent => State.Options.NeedsFoundingConsent && State.Log.End == LogIndex.Zero && !_hasConsent;

    public override void Enter()
    {
        _prospective = State.Epoch.Next;
        foreach (Member member in State.Configuration.Members)
        {
            if (member.Replica != State.Self)
            {
                // Those who vote by this log may all have left the group; who only learns by it may lead there now, and tell.
                State.SendNow(member.Votes
                    ? new PreVoteRequest(State.EnvelopeTo(member.Replica), _prospective, State.Log.Tail)
                    : new MembershipInquiry(State.EnvelopeTo(member.Replica)));
            }
        }

        _due = State.Now + State.Random.Between(State.Options.ElectionTimeoutMinimum / 2, State.Options.ElectionTimeoutMaximum / 2);
        State.Emit(new SetTimer(LineTimer.Election, _due));
        Count(State.Position, granted: true);
    }

    /// <summary>It could not hear the question, or not answer: after a restart of the whole group nodes find each other one by one.</summary>
    public override void OnPeerConnected(ReplicaId peer) => AskAgain(peer);

    public void OnFoundingAllowed()
    {
        _hasConsent = true;
        Count(State.Position, granted: true);
    }

    public override void OnOutdone(ReplicaId peer) => AskAgain(peer);

    public override void OnTimer(LineTimer timer)
    {
        if (timer == LineTimer.Election && RetriesRefusals)
        {
            foreach (ReplicaId voter in State.Configuration.Quorums.ReplicasOf(_refused))
            {
                AskAgain(voter);
            }

            _refused = MemberSet.Empty;
            State.Emit(new SetTimer(LineTimer.Election, _due));
        }
        else if (timer == LineTimer.Election && !PostponeElection(_due, roundTrips: 1))
        {
            Roles.StandForPreVote("the pre-vote brought no quorum in time");
        }
    }

    public override void OnPeerMessage(LineMessage message)
    {
        if (message is PreVoteAnswer answer && answer.ProspectiveEpoch == _prospective)
        {
            Count(State.Configuration.Quorums.PositionOf(message.Envelope.From), answer.Granted);
        }
    }

    private void AskAgain(ReplicaId peer)
    {
        if (State.Configuration.Quorums.PositionOf(peer) >= 0)
        {
            State.SendNow(new PreVoteRequest(State.EnvelopeTo(peer), _prospective, State.Log.Tail));
        }
    }

    private void Count(int position, bool granted)
    {
        if (position < 0)
        {
            return;
        }

        if (granted)
        {
            _granted = _granted.With(position);
        }
        else
        {
            _refused = _refused.With(position);
        }

        // A refusal is never final: promises expire and logs catch up.
        if (State.Configuration.Quorums.IsElectionQuorum(_granted) && !LacksFounder && !LacksConsent)
        {
            Roles.StandForElection(leadershipTransfer: false, "the pre-vote was won");
        }
        else if (RetriesRefusals && State.Allowance == default)
        {
            State.Emit(new SetTimer(LineTimer.Election, MonotonicTime.Min(_due, State.Now + (State.Options.ElectionTimeoutMinimum / 6))));
        }
    }

    public override Role Fork(in RoleParts parts) => new PreCandidateRole(parts.State, parts.Roles, justLostLeader)
    {
        _granted = _granted,
        _refused = _refused,
        _prospective = _prospective,
        _due = _due,
        _hasConsent = _hasConsent,
    };

    public override void DigestTo(FingerprintBuilder digest)
    {
        digest.Add(_granted, State.Configuration.Quorums);
        digest.Add(_refused, State.Configuration.Quorums);
        digest.Add(_prospective);
        digest.Add(justLostLeader);
        digest.Add(LacksConsent);
    }
}

/// <summary>Stands for election in an epoch it opened (Raft §5.2). Its own vote counts only when it is durable, like everybody's.</summary>
internal sealed class CandidateRole(ReplicaState state, IRoleSwitch roles, bool leadershipTransfer) : Role(state, roles)
{
    private readonly List<Vote> _votes = [];
    private MemberSet _granted = MemberSet.Empty;
    private MemberSet _refused = MemberSet.Empty;
    private RecordNumber _ownVote;
    private bool _ownVoteCounted;
    private MonotonicTime _due;

    public override LineRole Kind => LineRole.Candidate;

    public override bool IsHandingOver => leadershipTransfer;

    public override void Enter()
    {
        _ownVote = State.Promise(State.Epoch.Next, State.Self);
        foreach (Member member in State.Configuration.Members)
        {
            if (member.Votes && member.Replica != State.Self)
            {
                State.SendWhenDurable(new VoteRequest(State.EnvelopeTo(member.Replica), State.Log.Tail, leadershipTransfer));
            }
        }

        _due = State.Now + State.Random.Between(State.Options.ElectionTimeoutMinimum, State.Options.ElectionTimeoutMaximum);
        State.Emit(new SetTimer(LineTimer.Election, _due));
    }

    public override void OnPeerConnected(ReplicaId peer)
    {
        if (State.Configuration.Quorums.PositionOf(peer) >= 0)
        {
            // That the leader stepped aside for it was said once, and is over.
            State.SendWhenDurable(new VoteRequest(State.EnvelopeTo(peer), State.Log.Tail, leadershipTransfer: false));
        }
    }

    public override void OnDurable()
    {
        if (!_ownVoteCounted && State.Journal.Durable >= _ownVote)
        {
            _ownVoteCounted = true;
            Count(State.Self, granted: true);
        }
    }

    public override void OnTimer(LineTimer timer)
    {
        if (timer == LineTimer.Election && !PostponeElection(_due, roundTrips: 2))
        {
            Roles.StandForPreVote("the election brought no quorum in time");
        }
    }

    public override void OnPeerMessage(LineMessage message)
    {
        if (message is VoteAnswer answer)
        {
            Count(message.Envelope.From, answer.Granted);
        }
    }

    private void Count(ReplicaId voter, bool granted)
    {
        int position = State.Configuration.Quorums.PositionOf(voter);
        if (position < 0 || _granted.Contains(position))
        {
            return;
        }

        if (granted)
        {
            _granted = _granted.With(position);
            _votes.Add(new Vote(voter, State.Epoch, State.Self));
        }
        else
        {
            _refused = _refused.With(position);
        }

        switch (State.Configuration.Quorums.Tally(_granted, _refused))
        {
            case VoteTally.Won:
                var evidence = new AuthorityEvidence(
                    State.Configuration.Group, State.Configuration.Incarnation, State.Configuration.Epoch, State.Epoch, State.Self, [.. _votes]);
                Roles.Lead(AuthorityCertificate.TryProve(evidence, State.Configuration)
                    ?? throw new Core.InvariantViolationException("CertificateValidity", $"a won tally of {State.Epoch} proves no authority"));
                break;
            case VoteTally.Lost:
                Roles.Follow(State.Epoch, ReplicaId.None, "the election was lost");
                break;
            case VoteTally.Pending:
            default:
                break;
        }
    }

    public override Role Fork(in RoleParts parts)
    {
        var fork = new CandidateRole(parts.State, parts.Roles, leadershipTransfer)
        {
            _granted = _granted,
            _refused = _refused,
            _ownVote = _ownVote,
            _ownVoteCounted = _ownVoteCounted,
            _due = _due,
        };
        fork._votes.AddRange(_votes);
        return fork;
    }

    /// <summary>The votes are those of the set, and the requests for them have been sent: what they said of a transfer is over.</summary>
    public override void DigestTo(FingerprintBuilder digest)
    {
        digest.Add(_granted, State.Configuration.Quorums);
        digest.Add(_refused, State.Configuration.Quorums);
        digest.Add(State.Journal.Awaited(_ownVote));
        digest.Add(_ownVoteCounted);
    }
}
