using ActorPhysics.Actors.Replicas.Halting;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.Line.Log;

namespace ActorPhysics.Actors.Replicas;

/// <summary>A stretch of a log, copied so that another thread can apply it to a state that serves no clients.</summary>
internal sealed class LogReplay
{
    private readonly List<(LogEntry Entry, EntryOrdinal[] Quarantined)> _entries = [];
    private readonly ConfigurationTrail _configurations;

    public LogReplay(HistoryLog log, ConfigurationTrail configurations, QuarantineIndex quarantines, LogIndex after, LogIndex through)
    {
        _configurations = configurations;
        for (LogIndex index = after.Next; index <= through; index = index.Next)
        {
            _entries.Add((log[index], quarantines.QuarantinedIn(index)));
        }
    }

    public void ApplyTo(ReplicatedState state)
    {
        using var results = new AppliedBatch();
        state.Incarnation = _configurations.Newest.Incarnation;
        foreach ((LogEntry entry, EntryOrdinal[] quarantined) in _entries)
        {
            var at = new Coordinate(_configurations.Newest.Group, _configurations.EpochOfEntryAt(entry.Position.Index), entry.Position.Epoch, entry.Position.Index);
            if (entry is CommandEntry command)
            {
                state.ApplyExcept(at, command.Time, command.Commands.Span, quarantined, results);
            }
            else
            {
                state.PassEntry(at, entry);
            }
        }
    }
}
