using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Machine;

/// <summary>The timers, messages and calls that were given up, by their ids.</summary>
internal static class DeadLetters
{
    /// <summary>It decides replicated state, so it cannot change.</summary>
    public const string UnknownReason = "It was given up.";

    private const int LongestReason = 300;
    private const int RowsPerStep = 1000;
    private const int BytesPerStep = 8 * 1024 * 1024;

    /// <summary>A reason as operators see it: with the entity and the request.</summary>
    public static string Describe(OwedItem item, string reason)
    {
        string text = $"{item.Call.Key.ToStringUtf8()} {item.Call.Message.Name}: {reason}";
        return text.Length <= LongestReason ? text : text[..(char.IsHighSurrogate(text[LongestReason - 1]) ? LongestReason - 1 : LongestReason)];
    }

    public static void Add(EntityTables tables, ReadOnlySpan<byte> entity, OwedItem item, Settlement end, LogTime now)
    {
        byte[] key = OwedKeys.Dead(item.Id.Span, entity);

        // A forced requeue of its cause may have made it again.
        Remove(tables, key);
        var dead = new DeadRow { Item = item, GivenUpAt = now.UnixMilliseconds, Reason = end.Reason, IsInDoubt = end.IsInDoubt };
        dead.IsAnswered = end.HasLostReply;
        dead = DeadLetterErasures.IsOfErased(tables, key, dead) ? DeadLetterErasures.Erase(dead) : dead;
        tables.Put(key, dead);
        tables.Queues.CountDead(dead.Item, change: 1);
        RequeueDoubts.CountLetter(tables, entity, item, change: 1);
    }

    /// <summary>The letter lacks the request and its step's tag, since it is only there to be seen and dropped.</summary>
    public static void NoteLostReply(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem call, Settlement end)
    {
        if (end.HasLostReply && context.MachineVersion >= EntityRequests.LongCallsVersion)
        {
            var named = new EntityCall { Key = call.Call.Key, Message = new Message { Name = call.Call.Message.Name } };
            Add(tables, entity, new OwedItem(call) { Call = named, OutlastsErasure = false }, end, context.Time);
        }
    }

    public static void Remove(EntityTables tables, ReadOnlySpan<byte> key)
    {
        if (tables.Find(key, DeadRow.Parser) is { } dead)
        {
            tables.Store.Delete(key);
            tables.Queues.CountDead(dead.Item, change: -1);
            RequeueDoubts.CountLetter(tables, EntityKeys.EntityOf(key), dead.Item, change: -1);
        }
    }

    public static DeadEffect ToEffect(ReadOnlySpan<byte> key, DeadRow dead) =>
        new(OwedListing.ToEffect(EntityKeys.EntityOf(key), dead.Item), dead.Item.Attempts, new LogTime(dead.GivenUpAt), dead.Reason);

    /// <inheritdoc cref="IOwingMachine.ChangeDead"/>
    public static DeadLetterChange Change(
        EntityTables tables, in ApplyContext context, DeadLetterFilter filter, DeadLetterAction action, EffectId? after)
    {
        EffectId? last = null;
        List<byte[]> keys = filter.Ids.IsEmpty ? KeysAfter(tables, after, out last) : [.. filter.Ids.Order().SelectMany(id => KeysOf(tables, id))];
        var change = new DeadLetterChange(Changed: 0, InDoubt: 0, last);
        foreach (byte[] key in keys)
        {
            DeadRow dead = tables.Find(key, DeadRow.Parser)!;
            if (!filter.Matches(ToEffect(key, dead)) || (action != DeadLetterAction.Drop && !CanBeRequeued(tables, key, dead)))
            {
                continue;
            }

            if (action == DeadLetterAction.Requeue
                && (IsBeyondReceipts(dead, context.Time) || RequeueDoubts.Find(tables, EntityKeys.EntityOf(key), dead) is not null))
            {
                change = change with { InDoubt = change.InDoubt + 1 };
                continue;
            }

            Remove(tables, key);
            KeptLetters.NoteRemoval(tables, context, EntityKeys.EntityOf(key), dead.Item);
            change = change with { Changed = change.Changed + 1 };
            if (HeldCalls.IsLetter(dead))
            {
                HeldCalls.Decide(tables, context, EntityKeys.EntityOf(key), dead.Item, action);
            }
            else if (action == DeadLetterAction.Drop && !IsAwaitedByFanOut(tables, key, dead))
            {
                Drop(tables, EntityKeys.EntityOf(key), dead.Item);
            }
            else if (!WorkUnderWay.IsOfUndoneStep(tables, EntityKeys.EntityOf(key), dead))
            {
                Requeue(tables, context, EntityKeys.EntityOf(key), dead, isForced: action != DeadLetterAction.Requeue);
            }
        }

        // Release 0.3.0 applies this command too, and writes nothing.
        if (change.Changed > 0)
        {
            tables.Save();
        }

        return change;
    }

    private static bool CanBeRequeued(EntityTables tables, ReadOnlySpan<byte> key, DeadRow dead) =>
        !dead.IsAnswered && (dead.Item.OutlastsErasure || !DeadLetterErasures.IsOfErased(tables, key, dead));

    /// <summary>Nothing else would move the fan-out on, so a drop sends this message again. It does nothing if the fan-out has ended.</summary>
    private static bool IsAwaitedByFanOut(EntityTables tables, ReadOnlySpan<byte> key, DeadRow dead) =>
        dead.Item.Call.Message?.Name == StepItems.NextMessage && CanBeRequeued(tables, key, dead)
        && tables.Rows.ReadHead(EntityKeys.EntityOf(key)).Collections.Any(static each => each.Name == StepItems.Main);

    /// <summary>A message whose receiver has answered that it cannot know has no time of sending any more.</summary>
    private static bool IsBeyondReceipts(DeadRow dead, LogTime now) =>
        dead.IsInDoubt && dead.Item.SentAt + Receipts.KeyLifetimeMs < now.UnixMilliseconds;

    private static void Drop(EntityTables tables, ReadOnlySpan<byte> entity, OwedItem item)
    {
        StepsFeature.Forget(tables, entity, item);
        if (item.Call.Origin is { } firing && TimerRows.FindAwaited(tables, entity, firing) is not null)
        {
            TimerRows.Remove(tables, entity, firing.Timer);
        }
    }

    private static void Requeue(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, DeadRow dead, bool isForced)
    {
        OwedItem former = dead.Item;
        ulong headStart = HeadStart.Of(tables, former, context.Time);

        // Whoever forces a held job has decided about its calls. A shard without the upgrade may have a replica of release 0.5.0.
        bool endsDoubt = isForced && dead.IsInDoubt && tables.Catalog.KeysUpgrade is not null;
        ulong putBackMark = former.FirstRun is null ? 0 : headStart & HeadStart.PutBackMark;
        tables.Lanes.Add(context, entity, new OwedItem
        {
            Id = former.Id,
            Queue = former.Queue,
            LimitKey = former.LimitKey,
            Call = former.Call,
            HeadStartMs = endsDoubt ? HeadStart.WithoutDoubt(headStart) | putBackMark : headStart,
            FirstRun = former.FirstRun,
            HeldAs = former.HeldAs,
            Repeats = former.Repeats,
            OutlastsErasure = former.OutlastsErasure,
            IsIdempotent = former.IsIdempotent,
            AfterErasure = KeptLetters.MarkOfRequeued(tables, entity, former),
            Since = OwedQueues.IsOfEntities(former.Queue) ? context.Time.UnixMilliseconds : former.Since,

            // A message in doubt keeps its receipt, in case that it took effect. Any other was closed, and needs a new one.
            ClosedReceipts = RequeueDoubts.FindClosedReceiptsOfRepeat(tables, entity, dead) ?? (former.ClosedReceipts + (dead.IsInDoubt ? 0u : 1u)),
            SentAt = isForced ? 0 : dead.IsInDoubt ? former.SentAt : HeldCalls.FirstTimeOf(tables, entity, former),
            IsInherited = dead.IsInDoubt || !OwedQueues.IsOfEntities(former.Queue),

            // An expiry may wait for it at the head of the timers' lane, and a step's later answer at the head of the answers' lane.
            IsUnordered = former.IsUnordered || former.Queue == OwedQueues.Timers || StepsFeature.IsNoted(tables, entity, former),
        });
    }

    private static List<byte[]> KeysOf(EntityTables tables, EffectId id)
    {
        byte[] prefix = OwedKeys.Dead(EffectIds.Encode(id).Span, []);
        List<byte[]> keys = [];
        for (StoreCursor row = tables.Store.Scan(prefix, EntityKeys.After(prefix)); row.MoveNext();)
        {
            keys.Add(row.Key.ToArray());
        }

        return keys;
    }

    /// <param name="last">Null if no row follows those that are returned.</param>
    private static List<byte[]> KeysAfter(EntityTables tables, EffectId? after, out EffectId? last)
    {
        byte[] from = after is { } id ? EntityKeys.After(OwedKeys.Dead(EffectIds.Encode(id).Span, [])) : OwedKeys.Dead([], []);
        List<byte[]> keys = [];
        int bytes = 0;
        for (StoreCursor row = tables.Store.Scan(from, [(byte)EntityTable.DeadLetters + 1]); row.MoveNext(); bytes += row.Value.Length)
        {
            if (keys.Count == RowsPerStep || bytes >= BytesPerStep)
            {
                last = EffectIds.Decode(Google.Protobuf.ByteString.CopyFrom(keys[^1], 1, EffectIds.Bytes));
                return keys;
            }

            keys.Add(row.Key.ToArray());
        }

        last = null;
        return keys;
    }
}
