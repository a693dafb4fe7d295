using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Protocol.Transactions;

namespace ActorPhysics.Actors.StateMachines;

/// <content>The time that commands see, and setting it back. See docs/design/time.md.</content>
public sealed partial class ReplicatedState
{
    /// <summary>The commit time for which a prepared part waits, because it is too far ahead; null if there is none. Not replicated.</summary>
    internal LogTime? RefusedCommitTime =>
        _parts.Rewind.IsEmpty && _transactions is { Table.HasLocks: true } ? _transactions.RefusedCommitTime : null;

    private ApplyContext ContextOf(Coordinate at, EntryOrdinal ordinal) =>
        new(at, ordinal, Time) { Effects = _parts.Outbox.Emitted, MachineVersion = MachineVersion, HighWater = _parts.Rewind.HighWater };

    /// <param name="now">The time that the entry carries.</param>
    private CommandStatus RewindTime(LogTime now)
    {
        if (!TransactionLimits.IsAhead(Time, now))
        {
            // Only a commit time from another group is wrong. From here on such a commit is accepted.
            _parts.Rewind.Note(Time, Time);
            return CommandStatus.Applied;
        }

        _parts.Rewind.Note(Time, now);
        _sessions.Rewind(now);
        _parts.Transactions.Table?.Rewind(now);
        _parts.Writes.Stop(now);
        _past.Forget();
        (_machine as ITimedMachine)?.OnTimeRewound(now);
        return CommandStatus.Applied;
    }
}
