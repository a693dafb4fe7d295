using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Machines;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.StateMachines.Handoffs;
using ActorPhysics.Nodes.Replicas.StateMachines.Parts;
using ActorPhysics.Nodes.Replicas.StateMachines.Past;
using ActorPhysics.Nodes.Replicas.StateMachines.Results;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Transactions;

/// <summary>
/// The part of a replicated state that carries transactions out at a place of the log: judges parts, holds their keys, does what was decided. All of it on
/// every replica alike. See docs/design/transactions.md.
/// </summary>
internal sealed class TransactionDesk(
    StateMachineDefinition definition,
    IReplicatedStateMachine machine,
    TransactionTable table,
    RecentPast past,
    StateParts parts,
    EffectsTaker takeEffects)
{
    private readonly PartJudge _judge = new(definition, machine, takeEffects);

    /// <summary>Takes what nobody is told.</summary>
    private readonly ArrayBufferWriter<byte> _elsewhere = new();

    // Of the entry that is being applied.
    private ResultDigester? _digester;

    public TransactionTable Table { get; } = table;

    /// <summary>The last commit time that was refused as too far ahead. Not replicated.</summary>
    public LogTime? RefusedCommitTime { get; private set; }

    /// <summary>Whether a plain command's key is held by a transaction; the result then says by which. A command without a key may change any.</summary>
    public bool IsHeld(ReadOnlySpan<byte> command, IBufferWriter<byte> result) =>
        Tell(
            _judge.TryGetKey(command, out ReadOnlySpan<byte> key)
                ? Table.HolderOf(key) ?? ReaderOfScope(key)
                : Table.Prepared.FirstOrDefault()?.Id,
            result);

    /// <summary>Whether what a query asks about was written by a transaction that is undecided here, and perhaps acknowledged already.</summary>
    public bool IsUndecided(ReadOnlySpan<byte> query, IBufferWriter<byte> answer) =>
        Tell(_judge.TryGetReadKey(query, out ReadOnlySpan<byte> key) ? Table.WriterOf(key)
            : WriterBehind(query), answer);

    /// <summary>
    /// When the first part was prepared that wrote something which a query asks about, and may yet turn out to have committed by a moment; null when there is none.
    /// </summary>
    public LogTime? InDoubtSince(ReadOnlySpan<byte> query, LogTime moment)
    {
        bool hasKey = _judge.TryGetReadKey(query, out ReadOnlySpan<byte> key);
        LogTime? first = null;
        foreach (PreparedPart part in Table.Prepared)
        {
            // A part that was prepared before a rewind may show in another group long before its own time.
            LogTime since = part.Time > moment && parts.Rewind.HasOutlasted(part.Id) ? moment : part.Time;
            if (since <= moment && (first is null || since < first) && HasWritten(part, query, key, hasKey))
            {
                first = since;
            }
        }

        return first;
    }

    /// <summary>Carries out a command about a transaction; the result is its <see cref="TransactionAnswer"/>.</summary>
    /// <param name="context">The command's own place and time.</param>
    /// <param name="command">Of the kinds from <see cref="CommandKind.Execute"/> to <see cref="CommandKind.Settle"/>, or <see cref="CommandKind.Close"/>.</param>
    /// <param name="keys">What the group owns; null outside of any space.</param>
    /// <param name="sessions">Its clock is the log's.</param>
    /// <param name="result">Receives the answer.</param>
    /// <param name="digester">Receives the votes and results.</param>
    public CommandStatus Obey(in ApplyContext context, in CommandView command, KeyDesk? keys, SessionTable sessions, IBufferWriter<byte> result, ResultDigester? digester = null)
    {
        _digester = digester;
        if (command.Kind == CommandKind.Conclude)
        {
            return Conclude(context, command.Payload, keys, sessions, result);
        }

        var call = new Call(context, keys, result) { SharesKeys = command.SharesKeys };
        TransactionAnswer? answer = Obey(ref call, command, sessions);
        if (call.IsElsewhere)
        {
            return CommandStatus.WrongShard;
        }

        if (answer is null)
        {
            result.Write("The order cannot be read."u8);
            return CommandStatus.Refused;
        }

        answer.WriteTo(result);
        return CommandStatus.Applied;
    }

    /// <summary>Makes a part vote no without asking the machine, unless it has voted already.</summary>
    public void Abort(in ApplyContext context, ReadOnlySpan<byte> part, KeyDesk? keys, string reason)
    {
        _elsewhere.ResetWrittenCount();
        var call = new Call(context, keys, _elsewhere);
        if (TransactionCodec.TryDecode(part, out PartOrder? order) && !IsKnown(ref call, order.Id, order.Key, out _))
        {
            Bury(order.Id, order.Key, AbortReason.Refused, reason, call.Now);
        }
    }

    /// <summary>
    /// What is left to do of many transactions, as if each had a command of its own. Results are not told again: whoever concludes a transaction has them or needs none.
    /// </summary>
    private CommandStatus Conclude(in ApplyContext context, ReadOnlySpan<byte> commands, KeyDesk? keys, SessionTable sessions, IBufferWriter<byte> result)
    {
        if (!CommandBatchReader.TryCount(commands, out _, out string? refusal))
        {
            result.Write(Encoding.UTF8.GetBytes(refusal));
            return CommandStatus.Refused;
        }

        var reader = new CommandBatchReader(commands);
        while (reader.TryRead(out CommandView command))
        {
            _elsewhere.ResetWrittenCount();
            var call = new Call(context with { Time = sessions.Time }, keys, _elsewhere);
            TransactionAnswer? answer = command.Kind is CommandKind.Finish or CommandKind.Settle ? Obey(ref call, command, sessions) : null;
            answer = answer is null ? new TransactionAnswer(PartState.Unknown, call.Now) { Obstacle = TransactionObstacle.Elsewhere } : answer with { Results = [] };
            answer.AddTo(result);
        }

        return CommandStatus.Applied;
    }

    /// <summary>Null when the order cannot be read, or the group does not own the part's key.</summary>
    private TransactionAnswer? Obey(ref Call call, in CommandView command, SessionTable sessions) =>
        command.Kind switch
        {
            CommandKind.Execute when TransactionCodec.TryDecode(command.Payload, out PartOrder? order) => Execute(ref call, order),
            CommandKind.Prepare when TransactionCodec.TryDecode(command.Payload, out PartOrder? order) && order.Id.Part.Value < order.Parts.Length => Prepare(ref call, order),
            CommandKind.Finish when TransactionCodec.TryDecode(command.Payload, out FinishOrder? order) => Finish(ref call, order, sessions),
            CommandKind.Probe when TransactionCodec.TryDecode(command.Payload, out NamedPart? order) => Probe(ref call, order),
            CommandKind.Settle when TransactionCodec.TryDecode(command.Payload, out NamedPart? order) => Settle(ref call, order),
            CommandKind.Close => Close(call),
            _ => null,
        };

    private TransactionAnswer? Execute(ref Call call, PartOrder order)
    {
        if (IsKnown(ref call, order.Id, order.Key, out TransactionAnswer? known))
        {
            return known;
        }

        LogTime now = call.Now;
        PartComplaint? complaint = FindKeys(call, order, out PartKeys keys);
        if (complaint is null && ObstacleTo(call, order, keys) is { } obstacle)
        {
            return obstacle;
        }

        complaint ??= _judge.Check(order);
        complaint ??= FindConflict(order, keys, now);
        ImmutableArray<ReadOnlyMemory<byte>> results = [];
        complaint ??= _judge.Apply(call.Context, order, keys, out results);
        _digester?.AddVote(complaint?.Reason, results.AsSpan());
        parts.Writes.RecordAll(complaint is null ? keys.Written : [], now);
        FinishedPart end = complaint is null
            ? FinishedPart.Committed(order.Id, order.Key, now, KeySharing.WithoutSums(results, keys.Shared))
            : FinishedPart.Aborted(order.Id, order.Key, now, complaint.Reason, complaint.Detail);
        Table.Record(end);
        return Told(end, now);
    }

    private TransactionAnswer? Prepare(ref Call call, PartOrder order)
    {
        if (IsKnown(ref call, order.Id, order.Key, out TransactionAnswer? known))
        {
            return known;
        }

        LogTime now = call.Now;
        PartComplaint? complaint = FindKeys(call, order, out PartKeys keys);
        if (complaint is null && (ObstacleTo(call, order, keys) ?? BarTo(call, keys)) is { } obstacle)
        {
            return obstacle;
        }

        complaint ??= _judge.Check(order);
        complaint ??= FindConflict(order, keys, now);
        ImmutableArray<ReadOnlyMemory<byte>> results = [];
        complaint ??= _judge.Try(call.Context, order, keys, out results);
        _digester?.AddVote(complaint?.Reason, results.AsSpan());
        if (complaint is not null)
        {
            // The vote is no, for good: were nothing kept of it, a copy of this command could be prepared later.
            var end = FinishedPart.Aborted(order.Id, order.Key, now, complaint.Reason, complaint.Detail);
            Table.Record(end);
            return Told(end, now);
        }

        var place = new CommandPlace(call.Context.Coordinate, call.Context.Ordinal);
        var part = new PreparedPart(order.Id, place, now, order.Parts, keys.Written, keys.Read, order.Commands, KeySharing.WithoutSums(results, keys.Shared)) { Shared = keys.Shared };
        Table.Prepare(part);
        return Told(part, now);
    }

    private TransactionAnswer? Finish(ref Call call, FinishOrder order, SessionTable sessions)
    {
        LogTime now = call.Now;
        if (Table.StateOf(order.Id, now, out PreparedPart? part, out _) == PartState.Prepared)
        {
            bool isAhead = order.IsCommitted && TransactionLimits.IsAhead(order.Time, now);
            if (order.IsCommitted && (order.Time < part!.Time || (isAhead && parts.Rewind.IsEmpty)))
            {
                RefusedCommitTime = isAhead ? order.Time : RefusedCommitTime;
                return new TransactionAnswer(PartState.Prepared, now) { Obstacle = TransactionObstacle.ClockAhead, Detail = $"no transaction that was prepared at {part.Time} commits at {order.Time}" };
            }

            FinishedPart end = order.IsCommitted ? Commit(part!, call.Context, order.Time) : FinishedPart.Aborted(order.Id, order.Key, now, order.Reason, order.Detail);
            Table.Finish(end);
            if (isAhead)
            {
                // The commit time came from a wrong clock, and must not move this log's time.
                parts.Rewind.NoteCommitOutOfTime(now);
                (machine as ITimedMachine)?.OnTimeRewound(now);
                return Told(end, now);
            }

            // Whatever comes after the transaction in this log has a later time, wherever its other parts are (hybrid logical clocks).
            return Told(end, order.IsCommitted ? sessions.AdvanceTo(order.Time) : now);
        }

        if (IsKnown(ref call, order.Id, order.Key, out TransactionAnswer? known))
        {
            return known;
        }

        if (order.IsCommitted)
        {
            return new TransactionAnswer(PartState.Unknown, now) { Obstacle = TransactionObstacle.NotPrepared, Detail = $"{order.Id} was never prepared here" };
        }

        return Bury(order.Id, order.Key, order.Reason, order.Detail, now);
    }

    private TransactionAnswer? Probe(ref Call call, NamedPart order)
    {
        if (!IsKnown(ref call, order.Id, order.Key, out TransactionAnswer? known))
        {
            // Refusing it as forgotten would stop all transactions until the clocks have reached the wrong time.
            string detail = parts.Rewind.IsBeyondForgotten(order.Id.Transaction) ? TransactionSettlement.MayRepeatStart : "";
            return Bury(order.Id, order.Key, AbortReason.Wounded, detail, call.Now);
        }

        // Too late to be prepared, and it never was: that is as good as a tombstone.
        bool isTooLate = known?.State == PartState.Forgotten && !Table.HasForgotten(order.Id)
            && !parts.Rewind.MayHaveForgotten(order.Id.Transaction, call.Now);
        return isTooLate ? new TransactionAnswer(PartState.Aborted, call.Now) { Reason = AbortReason.TimedOut } : known;
    }

    /// <summary>How a part ended is known wherever its key has been, too; the open decision is only where the key is now.</summary>
    private TransactionAnswer? Settle(ref Call call, NamedPart order)
    {
        call.IsElsewhere = call.Keys is { } keys && !keys.AdmitsKey(order.Key.Bytes, call.Result);
        if (call.IsElsewhere)
        {
            return null;
        }

        Table.Settle(order.Id.Transaction);
        return new TransactionAnswer(PartState.Unknown, call.Now);
    }

    private TransactionAnswer Close(in Call call) => Table.Close(call.Keys?.Ownership.Kind ?? default) is { } open
        ? new TransactionAnswer(PartState.Unknown, call.Now) { Obstacle = TransactionObstacle.Locked, Holder = open }
        : new TransactionAnswer(PartState.Unknown, call.Now);

    /// <summary>The part's commands take effect as if they stood where it was prepared; its keys have not changed since, unless it shares them.</summary>
    private FinishedPart Commit(PreparedPart part, in ApplyContext finish, LogTime time)
    {
        LogTime now = finish.Time;
        LogTime here = TransactionLimits.IsAhead(time, now) ? now : time;
        past.Move(now, here);
        parts.Writes.RecordAll(part.Written, here);
        var voted = new ApplyContext(part.Place.Coordinate, part.Place.Ordinal, part.Time)
        {
            MachineVersion = parts.Version.VersionOf(part.Id),
            HighWater = parts.Rewind.HighWaterOf(part.Id),
            IsDecided = true,
        };
        ApplyContext[] contexts = KeySharing.ContextsOf(part, voted, finish);
        past.Amend(here, then => _judge.Apply(then, voted, part.Commands, out _, contexts));
        ApplyContext context = voted with { Effects = finish.Effects };
        PartComplaint? complaint = _judge.Apply(machine, context, part.Commands, out ImmutableArray<ReadOnlyMemory<byte>> results, contexts);

        // A shared add has no result to compare, and the length of its sum may change which other results fit the size limit.
        bool isAsPromised = complaint is null && results.Zip(part.Results).All(pair =>
            pair.First.Span.SequenceEqual(pair.Second.Span) || (!part.Shared.IsEmpty && (pair.First.IsEmpty || pair.Second.IsEmpty))
            || _digester?.IsExtensionOf(pair.First.Span, pair.Second.Span) == true);

        // The vote may have come with a snapshot of an earlier build.
        _digester?.HasBrokenPromise = complaint is not null;
        Invariant.Require(isAsPromised || (complaint is null && _digester is { IsAccepted: true }), _digester is null ? "TransactionAtomicity" : InvariantNames.ResultsRepeat, (part, complaint), static x =>
            $"{x.part.Id} was prepared at {x.part.Place} and its commands result in something else when it commits, although nobody could change its keys: {x.complaint?.Detail}");
        return FinishedPart.Committed(part.Id, part.Key, time, part.Results);
    }

    /// <summary>Whoever has not voted by now never will: a prepare that is still on its way finds the tombstone.</summary>
    private TransactionAnswer Bury(TransactionPartId part, SpaceKey key, AbortReason reason, string detail, LogTime now)
    {
        var tombstone = FinishedPart.Aborted(part, key, now, reason, detail);
        Table.Record(tombstone);
        return Told(tombstone, now);
    }

    /// <summary>
    /// The keys of a part. Whoever asks for it later is sent to the owner of the part's own key: that must be one that the part holds, so that it stays here until the
    /// part has ended.
    /// </summary>
    private PartComplaint? FindKeys(in Call call, PartOrder order, out PartKeys keys)
    {
        if (_judge.FindKeys(order, out keys, call.SharesKeys) is { } complaint)
        {
            return complaint;
        }

        KeyOwnership? owned = call.Keys?.Ownership;
        return owned is null || !_judge.IsDivided
            || keys.Written.Concat(keys.Read).Any(key => order.Key.CompareTo(owned.PlaceOf(key.Bytes)) == 0)
            ? null
            : new PartComplaint(AbortReason.Refused, $"{order.Key}, by which the part is found, is none of the keys of its commands and checks");
    }

    /// <summary>Whether it is known what became of the part, or that another group is the one to know; false when it may begin, or be buried, here.</summary>
    private bool IsKnown(ref Call call, TransactionPartId id, SpaceKey key, out TransactionAnswer? known)
    {
        PartState state = Table.StateOf(id, call.Now, out PreparedPart? prepared, out FinishedPart? finished);
        known = prepared is not null ? Told(prepared, call.Now) : finished is not null ? Told(finished, call.Now) : null;
        if (known is null)
        {
            call.IsElsewhere = call.Keys is { } keys && !keys.AdmitsKey(key.Bytes, call.Result);
            bool isForgotten = state == PartState.Forgotten || parts.Rewind.MayHaveForgotten(id.Transaction, call.Now);
            known = isForgotten && !call.IsElsewhere ? new TransactionAnswer(PartState.Forgotten, call.Now) { Time = parts.Rewind.FirstStart } : null;
        }

        return known is not null || call.IsElsewhere;
    }

    private PartComplaint? FindConflict(PartOrder order, PartKeys keys, LogTime now) =>
        order.Snapshot != default && order.Snapshot < parts.Rewind.FirstMoment && !keys.Written.IsEmpty
            ? new PartComplaint(AbortReason.Conflict, "The group's time was set back after the snapshot.")
            : parts.Writes.FindConflict(order.Snapshot, keys.Written, now);

    private TransactionAnswer? ObstacleTo(in Call call, PartOrder order, PartKeys keys)
    {
        if (TransactionLimits.IsAhead(order.Id.Transaction.Start, call.Now) || order.Id.Transaction.Start < parts.Rewind.FirstStart)
        {
            return new TransactionAnswer(PartState.Unknown, call.Now) { Obstacle = TransactionObstacle.ClockAhead, Time = parts.Rewind.FirstStart };
        }

        if (call.Keys is { } owned && !(OwnsAll(owned, keys.Written) && OwnsAll(owned, keys.Read)))
        {
            return new TransactionAnswer(PartState.Unknown, call.Now) { Obstacle = TransactionObstacle.Scattered };
        }

        if (!Table.HasLocks)
        {
            return null;
        }

        foreach (SpaceKey key in keys.Written)
        {
            if (Table.HolderOf(key.Bytes) is not { } holder)
            {
                continue;
            }

            if (keys.AddOn(key) is not { } add || Table.AddsOn(key) is not { } others)
            {
                return LockedBy(holder, call.Now);
            }

            if (!_judge.Fits(add, others))
            {
                return LockedBy(holder, call.Now) with { IsNearBound = true };
            }
        }

        foreach (SpaceKey scope in keys.Entered)
        {
            if (Table.HolderOf(scope.Bytes) is { } holder)
            {
                return LockedBy(holder, call.Now);
            }
        }

        foreach (SpaceKey key in keys.Read)
        {
            if ((_judge.IsScope(key.Bytes) ? WriterWithin(key) : Table.WriterOf(key.Bytes)) is { } holder)
            {
                return LockedBy(holder, call.Now);
            }
        }

        return null;
    }

    private static bool OwnsAll(KeyDesk owned, ImmutableArray<SpaceKey> keys)
    {
        foreach (SpaceKey key in keys)
        {
            if (!owned.Owns(key.Bytes))
            {
                return false;
            }
        }

        return true;
    }

    private TransactionAnswer? BarTo(in Call call, PartKeys keys) =>
        Table.Bar is { } bar && IsBarred(bar, keys, call.Keys?.Ownership)
            ? new TransactionAnswer(PartState.Unknown, call.Now) { Obstacle = TransactionObstacle.Handoff }
            : null;

    private static bool IsBarred(HandoffBar bar, PartKeys keys, KeyOwnership? owned) => keys.Written.Concat(keys.Read)
        .Any(key => bar.Range.Contains(bar.Kind, owned is null ? key.Bytes : owned.PlaceOf(key.Bytes)));

    private TransactionPartId? ReaderOfScope(ReadOnlySpan<byte> key) =>
        _judge.ScopeOf(key) is { IsEmpty: false } scope ? Table.HolderOf(scope) : null;

    private TransactionPartId? WriterWithin(SpaceKey scope) =>
        Table.Prepared.FirstOrDefault(part => part.Written.Any(key => key.Bytes.StartsWith(scope.Bytes)))?.Id;

    private TransactionAnswer LockedBy(TransactionPartId holder, LogTime now) => new(PartState.Unknown, now)
    {
        Obstacle = TransactionObstacle.Locked,
        Holder = holder.Transaction,
        HolderParts = Table[holder].Parts,
    };

    /// <summary>Whoever wrote something that a query without a key may look at.</summary>
    private TransactionPartId? WriterBehind(ReadOnlySpan<byte> query)
    {
        foreach (PreparedPart part in Table.Prepared)
        {
            if (HasWritten(part, query, key: default, hasKey: false))
            {
                return part.Id;
            }
        }

        return null;
    }

    private bool HasWritten(PreparedPart part, ReadOnlySpan<byte> query, ReadOnlySpan<byte> key, bool hasKey)
    {
        foreach (SpaceKey written in part.Written)
        {
            if (hasKey ? written.Bytes.SequenceEqual(key) : _judge.MayRead(query, written.Bytes))
            {
                return true;
            }
        }

        return false;
    }

    private static bool Tell(TransactionPartId? holder, IBufferWriter<byte> result)
    {
        if (holder is { } known)
        {
            result.Write(TransactionCodec.EncodeHolder(known.Transaction));
        }

        return holder is not null;
    }

    private static TransactionAnswer Told(PreparedPart part, LogTime now) => new(PartState.Prepared, now) { Time = part.Time, Results = part.Results };

    private static TransactionAnswer Told(FinishedPart part, LogTime now) =>
        new(part.State, now) { Time = part.Time, Results = part.Results, Reason = part.Reason, Detail = part.Detail };

    /// <summary>One command under way.</summary>
    private ref struct Call(in ApplyContext context, KeyDesk? keys, IBufferWriter<byte> result)
    {
        public readonly ApplyContext Context = context;
        public readonly KeyDesk? Keys = keys;
        public readonly IBufferWriter<byte> Result = result;

        /// <summary>The group does not own the part's own key; what it knows of the key was written.</summary>
        public bool IsElsewhere;

        public bool SharesKeys { get; init; }

        public readonly LogTime Now => Context.Time;
    }
}
