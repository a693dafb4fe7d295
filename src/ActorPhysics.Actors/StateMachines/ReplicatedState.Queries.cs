using System.Text;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Actors.StateMachines;

/// <content>What the state answers.</content>
public sealed partial class ReplicatedState
{
    /// <summary>Answers a query from the applied state. A query that throws is refused with the exception's message; the state is unharmed.</summary>
    /// <param name="scope">
    /// For a query without a key: the range that the asker believes the group to own, which must be exactly what it owns. Null when it is not said.
    /// </param>
    /// <param name="isLinearizable">
    /// Whether the answer must have every write that was acknowledged: what an undecided transaction wrote is then not answered.
    /// </param>
    public QueryOutcome Query(ReadOnlySpan<byte> query, KeyRange? scope, Wire.Buffers.PooledBuffer answer, bool isLinearizable = false)
    {
        RequireSound();
        int start = answer.Count;
        try
        {
            if (_keys is not null && !_keys.Admits(query, scope, answer))
            {
                return NotAdmitted(query, start, answer);
            }

            if (isLinearizable && _transactions is { Table.HasLocks: true } transactions && transactions.IsUndecided(query, answer))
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

    /// <summary>
    /// Answers a query from the state as it was at one of the <see cref="ReadMoments"/>: after every write and transaction up to then, and before all others. The answer is
    /// the same on every replica and at any time.
    /// </summary>
    public QueryOutcome QueryAt(LogTime moment, ReadOnlySpan<byte> query, KeyRange? scope, Wire.Buffers.PooledBuffer answer)
    {
        RequireSound();
        int start = answer.Count;
        try
        {
            if (_keys is not null && !_keys.Admits(query, scope, answer))
            {
                return NotAdmitted(query, start, answer);
            }

            if (!_past.TryKeep(Time))
            {
                answer.Write(Encoding.UTF8.GetBytes($"'{Definition.Name}' has no cheap copies of itself, so what it was is not kept."));
                return QueryOutcome.Refused;
            }

            LogTime since = LogTime.Max(_past.Since, _parts.Rewind.FirstMoment);
            LogTime? doubt = moment < Time ? _transactions?.InDoubtSince(query, moment) : null;
            IReplicatedStateMachine? then = moment < Time && moment >= since && doubt is null ? _past.At(moment) : null;
            if (then is null)
            {
                answer.Write(new MomentRefusal(since, Time, doubt).Encode());
                return QueryOutcome.TooStale;
            }

            return then.Query(query, answer) == MachineOutcome.Done ? QueryOutcome.Answered : QueryOutcome.Refused;
        }
        catch (Exception fault) when (fault is not InvariantViolationException)
        {
            return Failed(fault, start, answer);
        }
    }

    /// <summary>Whether a blocked query may be answered now, since the transactions that were prepared by its entry have ended.</summary>
    internal bool HasOutwaitedLocks(ReadOnlySpan<byte> query, LogIndex blockedAt) =>
        PassesLaterLocks(query) && Transactions?.Prepared.Any(part => part.Place.Coordinate.Index <= blockedAt) != true;

    internal bool PassesLaterLocks(ReadOnlySpan<byte> query) => _machine is ITransactionalStateMachine machine && machine.PassesLaterLocks(query);

    /// <summary>Whether another group owns a command's key. If so, <paramref name="refusal"/> says which.</summary>
    internal bool IsForAnotherShard(ReadOnlySpan<byte> command, Wire.Buffers.PooledBuffer refusal) => _keys?.Refuse(command, refusal) == Protocol.Sessions.CommandStatus.WrongShard;

    /// <summary>An undecodable query has no key, and would be sent from shard to shard until its deadline.</summary>
    private QueryOutcome NotAdmitted(ReadOnlySpan<byte> query, int start, Wire.Buffers.PooledBuffer answer)
    {
        if ((_machine as IPayloadValidator)?.ValidateQuery(query) is not { } reason)
        {
            return QueryOutcome.WrongShard;
        }

        answer.Truncate(start);
        answer.Write(Encoding.UTF8.GetBytes(reason));
        return QueryOutcome.Refused;
    }

    private static QueryOutcome Failed(Exception fault, int start, Wire.Buffers.PooledBuffer answer)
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
}
