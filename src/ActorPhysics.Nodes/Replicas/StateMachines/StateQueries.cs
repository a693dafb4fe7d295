using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Serialization.Inspection;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Wire.Buffers;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Nodes.Replicas.StateMachines;

/// <summary>Answers queries from a replicated state, and notices one that changes it. See docs/design/state-checks.md.</summary>
internal sealed class StateQueries(StateContents state)
{
    private QueryCheck? _queryCheck;
    private bool _hasBeenQueried;

    /// <summary>What a query has changed in this state, with the remedy; null if nothing was seen.</summary>
    public string? Mistake => _queryCheck?.Changed is { } changed
        ? $"Query of state machine '{state.Definition.Name}' changed {TypeShape.PathOf(changed)}, "
            + "so this replica's state is no longer that of its log. Move the change into a command."
        : null;

    /// <inheritdoc cref="ReplicatedState.Query"/>
    public QueryOutcome Query(ReadOnlySpan<byte> query, KeyRange? scope, PooledBuffer answer, bool isLinearizable)
    {
        state.RequireSound();
        int start = answer.Count;
        try
        {
            if (state.Keys is not null && !state.Keys.Admits(query, scope, answer))
            {
                return NotAdmitted(query, start, answer);
            }

            if (isLinearizable && state.Desk is { Table.HasLocks: true } transactions && transactions.IsUndecided(query, answer))
            {
                return QueryOutcome.KeyLocked;
            }

            return CheckedQuery(query, answer) == MachineOutcome.Done ? QueryOutcome.Answered : QueryOutcome.Refused;
        }
        catch (Exception fault) when (fault is not InvariantViolationException)
        {
            return Failed(fault, start, answer);
        }
    }

    /// <inheritdoc cref="ReplicatedState.QueryAt"/>
    public QueryOutcome QueryAt(LogTime moment, ReadOnlySpan<byte> query, KeyRange? scope, PooledBuffer answer)
    {
        state.RequireSound();
        int start = answer.Count;
        try
        {
            if (state.Keys is not null && !state.Keys.Admits(query, scope, answer))
            {
                return NotAdmitted(query, start, answer);
            }

            if (!state.Past.TryKeep(state.Time))
            {
                answer.Write(Encoding.UTF8.GetBytes($"'{state.Definition.Name}' has no cheap copies of itself, so what it was is not kept."));
                return QueryOutcome.Refused;
            }

            IReplicatedStateMachine? kept = state.Past.Use(moment);
            LogTime first = kept is not null && moment < state.Past.Since ? moment : state.Past.Since;
            LogTime since = LogTime.Max(first, state.Parts.Rewind.FirstMoment);
            LogTime? doubt = moment < state.Time ? state.Desk?.InDoubtSince(query, moment) : null;
            IReplicatedStateMachine? then = moment < state.Time && moment >= since && doubt is null ? kept : null;
            if (then is null)
            {
                answer.Write(new MomentRefusal(since, state.Time, doubt).Encode());
                return QueryOutcome.TooStale;
            }

            return then.Query(query, answer) == MachineOutcome.Done ? QueryOutcome.Answered : QueryOutcome.Refused;
        }
        catch (Exception fault) when (fault is not InvariantViolationException)
        {
            return Failed(fault, start, answer);
        }
    }

    /// <summary>Whether a linearizable read of a key may use this state: the group owns the key, and no undecided transaction wrote it.</summary>
    public bool IsReadable(ReadOnlySpan<byte> key)
    {
        state.RequireSound();
        bool isLocked = state.Desk is { Table.HasLocks: true } desk && desk.Table.WriterOf(key) is not null;
        return state.Keys?.Owns(key) != false && !isLocked;
    }

    /// <summary>Whether a blocked query may be answered now, since the transactions that were prepared by its entry have ended.</summary>
    public bool HasOutwaitedLocks(ReadOnlySpan<byte> query, LogIndex blockedAt) =>
        PassesLaterLocks(query) && state.Transactions?.Prepared.Any(part => part.Place.Coordinate.Index <= blockedAt) != true;

    public bool PassesLaterLocks(ReadOnlySpan<byte> query) => state.Machine is ITransactionalStateMachine machine && machine.PassesLaterLocks(query);

    private static QueryOutcome Failed(Exception fault, int start, PooledBuffer answer)
    {
        answer.Truncate(start);
        answer.Write(Encoding.UTF8.GetBytes(CommandValidation.Shorten($"The query failed: {fault.GetType().Name}: {MessageOf(fault)}")!));
        return QueryOutcome.Refused;
    }

    // The exception's type is the user's too.
    private static string MessageOf(Exception fault)
    {
        try
        {
            return fault.Message;
        }
        catch (Exception second)
        {
            return $"its message threw {second.GetType().Name}";
        }
    }

    /// <summary>An undecodable query has no key, and would be sent from shard to shard until its deadline.</summary>
    private QueryOutcome NotAdmitted(ReadOnlySpan<byte> query, int start, PooledBuffer answer)
    {
        if ((state.Machine as IPayloadValidator)?.ValidateQuery(query) is not { } reason)
        {
            return QueryOutcome.WrongShard;
        }

        answer.Truncate(start);
        answer.Write(Encoding.UTF8.GetBytes(reason));
        return QueryOutcome.Refused;
    }

    private MachineOutcome CheckedQuery(ReadOnlySpan<byte> query, PooledBuffer answer)
    {
        if (!_hasBeenQueried)
        {
            (_hasBeenQueried, _queryCheck) = (true, QueryCheck.For(state.Machine));
        }

        using var meter = StepMeter.Start(state, command: null);
        (state.Machine as ITimedMachine)?.BeforeQuery(state.Time);
        ulong?[]? before = _queryCheck?.Begin();
        try
        {
            return state.Machine.Query(query, answer);
        }
        finally
        {
            _queryCheck?.End(before);

            // A transaction's check asks the machine too, and must get the same answer on every replica.
            (state.Machine as ITimedMachine)?.BeforeQuery(default);
        }
    }
}
