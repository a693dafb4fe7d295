using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Line.Log;

namespace ActorPhysics.Protocol.Line.Messages;

/// <summary>Entries that follow <paramref name="previous"/> in the leader's log (Raft §5.3); none of them make it a probe.</summary>
[Experimental("APINTERNAL")]
public sealed class AppendEntries(Envelope envelope, LogPosition previous, IReadOnlyList<LogEntry> entries, CommitEvidence? commit) : LineMessage(envelope)
{
    public LogPosition Previous { get; } = previous;
    public IReadOnlyList<LogEntry> Entries { get; } = entries;

    /// <summary>The evidence of the newest commit, when the leader has something new to tell; the receiver proves it again.</summary>
    public CommitEvidence? Commit { get; } = commit;
}

/// <summary>
/// The sender holds the leader's log durably through <paramref name="matched"/>: the last entry of the very append that it answers, never
/// the end of the sender's log, which may be another branch.
/// </summary>
internal sealed class AppendAccepted(Envelope envelope, LogIndex matched) : LineMessage(envelope)
{
    public LogIndex Matched { get; } = matched;
}

/// <summary>The sender's log does not hold the append's previous position.</summary>
internal sealed class AppendConflict(Envelope envelope, LogPosition refused, LogPosition hint) : LineMessage(envelope)
{
    /// <summary>The previous position that did not match; answers to other probes are stale.</summary>
    public LogPosition Refused { get; } = refused;

    /// <summary>
    /// The greatest position of the sender's log that may still agree: at or below the refused index and, in the sender's log, of an
    /// epoch not above the refused one (back-off by whole epochs).
    /// </summary>
    public LogPosition Hint { get; } = hint;
}

/// <summary>The leader's sign of life. It carries no log position, so that its answer can move no match index.</summary>
internal sealed class Heartbeat(Envelope envelope, ReadRound round, CommitEvidence? commit, bool withoutLease = false) : LineMessage(envelope)
{
    public ReadRound Round { get; } = round;
    public CommitEvidence? Commit { get; } = commit;

    /// <summary>The leader answers no reads by lease in this epoch, so the receiver promises it nothing.</summary>
    public bool WithoutLease { get; } = withoutLease;

    /// <summary>The promise that the leader counts on; zero when it does not say.</summary>
    internal TimeSpan Lease { get; init; }
}

/// <summary>Confirms that the sender still followed the envelope's epoch when it received round <paramref name="round"/>, and renews its lease promise.</summary>
[Experimental("APINTERNAL")]
public sealed class HeartbeatAnswer(Envelope envelope, ReadRound round) : LineMessage(envelope)
{
    public ReadRound Round { get; } = round;

    /// <summary>The sender applies no entries now, so a halted leader gains nothing by handing over to it.</summary>
    internal bool IsHalted { get; init; }

    /// <summary>The sender's state differs from the log, and it asks for a snapshot of this index or a later one; zero otherwise.</summary>
    internal LogIndex WantedState { get; init; }

    /// <summary>How far the sender has applied the log; zero from earlier releases.</summary>
    internal LogIndex Applied { get; init; }
}
