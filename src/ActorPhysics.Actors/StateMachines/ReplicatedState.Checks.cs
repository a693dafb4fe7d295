using ActorPhysics.Actors.StateMachines.Inspection;

namespace ActorPhysics.Actors.StateMachines;

/// <content>Mistakes in a user's machine that show while it runs. See docs/design/state-checks.md.</content>
public sealed partial class ReplicatedState
{
    private QueryCheck? _queryCheck;
    private bool _hasBeenQueried;

    /// <summary>What a query has changed in this state, with the remedy; null if nothing was seen.</summary>
    internal string? QueryMistake => _queryCheck?.Changed is { } changed
        ? $"Query of state machine '{Definition.Name}' changed {StateGraph.PathOf(changed)}, so this replica's state is no longer that of its log. Move the change into a command."
        : null;

    /// <summary>Why the log is a safer source of this state than a snapshot of it would be; null if it is not. A snapshot that is not needed should then be left out.</summary>
    internal string? ReasonToReplay() => QueryMistake ?? (Definition.Verifier.DoubtAbout(_machine) is { } field
        ? $"State machine '{Definition.Name}' may not restore {StateGraph.PathOf(field)}. Add it to Capture and Restore or, if it is a cache or rebuilt, mark it [NotState]."
        : null);

    private MachineOutcome CheckedQuery(ReadOnlySpan<byte> query, Wire.Buffers.PooledBuffer answer)
    {
        if (!_hasBeenQueried)
        {
            (_hasBeenQueried, _queryCheck) = (true, QueryCheck.For(_machine));
        }

        ulong?[]? before = _queryCheck?.Begin();
        try
        {
            return _machine.Query(query, answer);
        }
        finally
        {
            _queryCheck?.End(before);
        }
    }
}
