using ActorPhysics.Actors.Replicas.Halting;
using ActorPhysics.Actors.Replicas.Paging;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.Line.Log;

namespace ActorPhysics.Actors.Replicas;

/// <summary>A stretch of a log, copied so that another thread can apply it to a state that serves no clients.</summary>
/// <param name="reader">Needed if the log has evicted entries.</param>
internal sealed class LogReplay(HistoryLog log, ConfigurationTrail configurations, QuarantineIndex quarantines, LogIndex after, LogIndex through, PageReader? reader = null)
{
    private readonly HistoryLog _log = log.Fork();
    private readonly Dictionary<LogIndex, EntryOrdinal[]> _quarantined = quarantines.AllQuarantined();

    public void ApplyTo(ReplicatedState state)
    {
        using var results = new AppliedBatch();
        state.Incarnation = configurations.Newest.Incarnation;
        for (LogIndex index = after.Next; index <= through; index = index.Next)
        {
            LogEntry entry = reader?.EntryAt(_log, index) ?? _log[index];
            var at = new Coordinate(configurations.Newest.Group, configurations.EpochOfEntryAt(entry.Position.Index), entry.Position.Epoch, entry.Position.Index);
            if (entry is CommandEntry command)
            {
                state.ApplyExcept(at, command.Time, command.Commands.Span, _quarantined.GetValueOrDefault(index, []), results);
            }
            else
            {
                state.PassEntry(at, entry);
            }
        }
    }
}
