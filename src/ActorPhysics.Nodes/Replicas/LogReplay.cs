using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Nodes.Replicas.Halting;
using ActorPhysics.Nodes.Replicas.Paging;
using ActorPhysics.Nodes.Replicas.Results;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Replicas.StateMachines.Results;
using ActorPhysics.Protocol.Line.Log;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>A stretch of a log, copied so that another thread can apply it to a state that serves no clients.</summary>
/// <param name="reader">Needed if the log has evicted entries.</param>
internal sealed class LogReplay(HistoryLog log, ConfigurationTrail configurations, QuarantineIndex quarantines, LogIndex after, LogIndex through, PageReader? reader = null)
{
    private readonly HistoryLog _log = log.Fork();
    private readonly Dictionary<LogIndex, EntryOrdinal[]> _quarantined = quarantines.AllQuarantined();

    /// <summary>Compares the results with the log's digests. It reads the quarantine index, so no replica may be using that.</summary>
    public ResultCheck? Check { get; init; }

    /// <exception cref="InvariantViolationException">The machine failed, or <see cref="Check"/> found a difference.</exception>
    public void ApplyTo(ReplicatedState state)
    {
        using var results = new AppliedBatch();
        ResultDigester digester = state.NewDigester();
        state.Incarnation = configurations.Newest.Incarnation;
        var epochs = new EntryEpochs(_log, configurations, after);
        for (LogIndex index = after.Next; index <= through; index = index.Next)
        {
            LogEntry entry = reader?.EntryAt(_log, index) ?? _log[index];
            var at = new Coordinate(configurations.Newest.Group, epochs.At(index), entry.Position.Epoch, entry.Position.Index);
            if (entry is not CommandEntry command)
            {
                state.PassEntry(at, entry);
            }
            else if (Check is null)
            {
                // The entries were checked, or accepted, when they were first applied.
                state.ApplyExcept(at, command.Time, command.Commands.Span, _quarantined.GetValueOrDefault(index, []), results, Begun(digester));
            }
            else if (Check.Apply(state, at, command, results) is { } difference)
            {
                throw new InvariantViolationException(InvariantNames.ResultsRepeat, difference.Description);
            }
        }
    }

    private static ResultDigester Begun(ResultDigester digester)
    {
        digester.Begin(isAccepted: true);
        return digester;
    }
}
