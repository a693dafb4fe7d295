using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Protocol.Line.Messages;

/// <summary>Asks whether an election for <paramref name="prospectiveEpoch"/> could be won, without moving anybody's epoch (Raft thesis §9.6).</summary>
internal sealed class PreVoteRequest(Envelope envelope, LeaderEpoch prospectiveEpoch, LogPosition tail) : LineMessage(envelope)
{
    public LeaderEpoch ProspectiveEpoch { get; } = prospectiveEpoch;
    public LogPosition Tail { get; } = tail;
}

/// <summary>Answers a <see cref="PreVoteRequest"/>; it names the prospective epoch so that a late answer is not counted in a newer round.</summary>
internal sealed class PreVoteAnswer(Envelope envelope, LeaderEpoch prospectiveEpoch, bool granted) : LineMessage(envelope)
{
    public LeaderEpoch ProspectiveEpoch { get; } = prospectiveEpoch;
    public bool Granted { get; } = granted;
}

/// <summary>Asks for a vote in the envelope's epoch (Raft §5.2). It leaves only after the candidate's own vote is durable.</summary>
internal sealed class VoteRequest(Envelope envelope, LogPosition tail, bool leadershipTransfer) : LineMessage(envelope)
{
    public LogPosition Tail { get; } = tail;

    /// <summary>The leader itself asked for this election and has revoked its lease: voters need not wait for their promise to expire.</summary>
    public bool LeadershipTransfer { get; } = leadershipTransfer;
}

/// <summary>Answers a <see cref="VoteRequest"/> of the envelope's epoch. A granted vote leaves only after it is durable.</summary>
internal sealed class VoteAnswer(Envelope envelope, bool granted) : LineMessage(envelope)
{
    public bool Granted { get; } = granted;

    /// <summary>The nonce of the candidate's run whose log was compared; 0 from release 0.1.0.</summary>
    internal uint CandidateNonce { get; init; }
}

/// <summary>Tells the sender of a message of a lower epoch that it is fenced: the envelope's epoch is the higher one.</summary>
internal sealed class EpochFenced(Envelope envelope) : LineMessage(envelope);

/// <summary>
/// The leader hands over: the successor holds its whole log and shall stand for election at once (Raft thesis §3.10). All others give it their votes for the next
/// epoch without being asked, so that it leads after one round trip.
/// </summary>
internal sealed class TransferNow(Envelope envelope, ReplicaId successor, LogPosition tail) : LineMessage(envelope)
{
    public ReplicaId Successor { get; } = successor;

    /// <summary>Where the successor's log ends, as the leader's does.</summary>
    public LogPosition Tail { get; } = tail;

    /// <summary>The nonce of the successor's run that holds this log; 0 from release 0.1.0.</summary>
    internal uint SuccessorNonce { get; init; }
}
