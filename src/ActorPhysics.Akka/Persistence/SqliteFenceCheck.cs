using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Platform;

namespace ActorPhysics.Akka.Persistence;

/// <summary>
/// One replica's fencing check, made directly on the journal's SQLite file: nearly every check finds no other writer, and a plain query shows that at a fraction
/// of the cost of a replay through the plugin. The replica and its <see cref="JournalReader"/> use it in turn.
/// </summary>
/// <param name="probeId">The persistence id that every system of this node writes to when it starts; see <see cref="JournalProbe"/>.</param>
internal sealed class SqliteFenceCheck(PluginDatabase journal, SqliteHighestQuery highest, string persistenceId, string probeId)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan TakeoverTime = TimeSpan.FromSeconds(10);

    private long? _lastProbe;
    private MonotonicTime _nextPoll;
    private MonotonicTime _takeoverUntil;

    /// <summary>Whether no row follows this one. False proves nothing.</summary>
    public bool EndsAt(long sequenceNr) => highest.TryRead(persistenceId) == sequenceNr;

    /// <summary>Also accepts later rows of the same incarnation. It may wait for a lock.</summary>
    public bool Confirms(JournalReader.Look look) => journal.ConfirmsSoleWriter(persistenceId, look.AfterNumber, look.Incarnation);

    /// <summary>Whether another system of this node has just started. A hint for liveness only.</summary>
    public bool IsSuccessorStarting()
    {
        MonotonicTime now = BootClock.Read();
        if (now >= _nextPoll && highest.TryRead(probeId) is { } probe)
        {
            _takeoverUntil = probe > _lastProbe ? now + TakeoverTime : _takeoverUntil;
            (_lastProbe, _nextPoll) = (probe, now + PollInterval);
        }

        return now < _takeoverUntil;
    }
}
