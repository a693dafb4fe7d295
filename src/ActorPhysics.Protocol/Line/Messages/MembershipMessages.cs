using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.Identity;

namespace ActorPhysics.Protocol.Line.Messages;

/// <summary>
/// A replica that hears no leader and may not stand for election itself asks whether it still belongs to the group. Members that know it as one
/// of them do not answer: their leader will come to it, and if their group is silent they wake.
/// </summary>
internal sealed class MembershipInquiry(Envelope envelope) : LineMessage(envelope);

/// <summary>
/// Tells a former member that it is none any more, with the proof: the configuration without it and a commit at or above that configuration's
/// own entry.
/// </summary>
internal sealed class MembershipEnded(Envelope envelope, GroupConfiguration configuration, CommitEvidence commit) : LineMessage(envelope)
{
    public GroupConfiguration Configuration { get; } = configuration;
    public CommitEvidence Commit { get; } = commit;
}

/// <summary>
/// Tells a replica what the sender knows it to have made durable. A delayed message can cause this too, so the receiver decides whether its
/// storage went back.
/// </summary>
/// <param name="acknowledged">How far the receiver acknowledged the sender's log in the envelope's epoch; zero unless the sender leads.</param>
internal sealed class RollbackSuspected(Envelope envelope, JournalMark seen, LogPosition acknowledged) : LineMessage(envelope)
{
    public JournalMark Seen { get; } = seen;
    public LogPosition Acknowledged { get; } = acknowledged;
}
