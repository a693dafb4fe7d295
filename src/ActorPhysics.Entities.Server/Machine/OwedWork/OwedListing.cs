using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.OwedWork;

/// <summary>Shows owed work as the effects of an outbox.</summary>
internal static class OwedListing
{
    private const int MaxDueTimersCounted = 1000;
    private const int MaxShownRequestBytes = 512;

    private static readonly LaneState[] ListedStates =
        [LaneState.Waiting, LaneState.Ending, LaneState.Running, LaneState.Admitted, LaneState.Ready, LaneState.Parked,
            LaneState.Held];

    /// <summary>The payload is left out.</summary>
    public static OutboundEffect ToEffect(ReadOnlySpan<byte> entity, OwedItem item)
    {
        string target = item.Queue == OwedQueues.Messages ? item.Call.Key.ToStringUtf8() : item.Queue;
        return new OutboundEffect(
            EffectIds.Decode(item.Id),
            OwedQueues.IsOfEntities(item.Queue) ? OutboundEffect.EntityDestination : item.Queue,
            item.IsUnordered || item.Queue == OwedQueues.Timers ? "" : $"{Encoding.UTF8.GetString(entity)} > {target}",
            Payload: default,
            new LogTime(item.Since),
            new SpaceKey([.. entity]));
    }

    /// <inheritdoc cref="IOwingMachine.ReadQueues"/>
    public static List<QueueStatus> ReadQueues(EntityTables tables, LogTime now)
    {
        List<QueueStatus> queues = [.. tables.Queues.Rows.Select(StatusOf)];
        if (tables.DueTimers.Earliest > now.UnixMilliseconds)
        {
            return queues;
        }

        QueueStatus timers = queues.Find(queue => queue.Name == OwedQueues.Timers) ?? new QueueStatus(OwedQueues.Timers, 0, 0, Oldest: null);
        queues.Remove(timers);
        StoreCursor due = tables.DueTimers.Through(now.UnixMilliseconds);
        for (int left = MaxDueTimersCounted; left > 0 && due.MoveNext(); left--)
        {
            var time = new LogTime(EntityKeys.TimeOf(due.Key));
            timers = timers with { Pending = timers.Pending + 1, Oldest = timers.Oldest < time ? timers.Oldest : time };
        }

        return timers is { Pending: 0, Dead: 0 } ? queues : [.. queues, timers];
    }

    /// <summary>The lanes that have failed come first.</summary>
    public static IEnumerable<OutboundEffect> ReadPending(EntityTables tables, string queue)
    {
        foreach (LaneState state in ListedStates)
        {
            for (StoreCursor row = tables.Store.Scan(OwedKeys.IndexPrefix(queue, state), OwedKeys.IndexEnd(queue, state)); row.MoveNext();)
            {
                byte[] key = OwedKeys.LaneOfIndex(row.Key);
                foreach (OwedItem item in ItemsOf(tables, key))
                {
                    yield return ToEffect(EntityKeys.EntityOf(key), item);
                }
            }
        }
    }

    /// <summary>The keys of a queue's lanes in one state, in the order of their ranks.</summary>
    public static IEnumerable<ByteString> ReadLanes(EntityTables tables, string queue, LaneState state)
    {
        for (StoreCursor row = tables.Store.Scan(OwedKeys.IndexPrefix(queue, state), OwedKeys.IndexEnd(queue, state)); row.MoveNext();)
        {
            yield return UnsafeByteOperations.UnsafeWrap(OwedKeys.LaneOfIndex(row.Key));
        }
    }

    /// <summary>The pending items of one entity, lane by lane.</summary>
    public static IEnumerable<OwedItem> ReadPendingOf(EntityTables tables, ByteString entity)
    {
        byte[] prefix = EntityKeys.Owned(EntityTable.Lanes, entity.Span, []);
        for (StoreCursor row = tables.Store.Scan(prefix, KeyBounds.After(prefix)); row.MoveNext();)
        {
            foreach (OwedItem item in ItemsOf(tables, row.Key.ToArray()))
            {
                yield return item;
            }
        }
    }

    /// <summary>
    /// A letter that has outlasted its entity has the beginning of its request as the payload. So has that of a held item,
    /// unless an erasure hides it.
    /// </summary>
    public static IEnumerable<DeadEffect> ReadDead(EntityTables tables) =>
        ReadLetters(tables).Concat(PeriodRecords.Read(tables, ByteString.Empty, ByteString.Empty))
            .Select(letter => Describe(tables, letter.Key, letter.Row));

    /// <summary>The dead letters, without the <see cref="PeriodRecords"/>.</summary>
    public static IEnumerable<(byte[] Key, DeadRow Row)> ReadLetters(EntityTables tables)
    {
        for (StoreCursor row = tables.Store.Scan(OwedKeys.Dead([], []), PeriodRecords.FirstKey); row.MoveNext();)
        {
            yield return (row.Key.ToArray(), DeadRow.Parser.ParseFrom(row.Value));
        }
    }

    /// <summary>A letter's reason, and what an operator must know of its order.</summary>
    public static string Explain(EntityTables tables, ReadOnlySpan<byte> key, DeadRow dead)
    {
        bool hasLostData = dead.Item is { AfterErasure: not 0, OutlastsErasure: false };
        string? objection = hasLostData ? null : LetterOrder.FindObjection(tables, EntityKeys.EntityOf(key), dead);
        if ((objection ?? PeriodRecords.DescribeRest(dead.Item)) is not { } advice)
        {
            return dead.Reason;
        }

        return dead.Reason.EndsWith('.') ? $"{dead.Reason} {advice}" : $"{dead.Reason}. {advice}";
    }

    /// <summary>Every item, pending or dead.</summary>
    public static IEnumerable<OwedItem> ReadAll(EntityTables tables)
    {
        for (StoreCursor row = tables.Scan(EntityTable.Lanes); row.MoveNext();)
        {
            foreach (OwedItem item in ItemsOf(tables, row.Key.ToArray()))
            {
                yield return item;
            }
        }

        for (StoreCursor row = tables.Scan(EntityTable.DeadLetters); row.MoveNext();)
        {
            yield return DeadRow.Parser.ParseFrom(row.Value).Item;
        }
    }

    private static DeadEffect Describe(EntityTables tables, ReadOnlySpan<byte> key, DeadRow dead)
    {
        ReadOnlySpan<byte> entity = EntityKeys.EntityOf(key);
        OwedItem? held = HeldCalls.IsLetter(dead) ? HeldCalls.FindHeld(tables, entity, dead.Item) : null;
        dead.Reason += HeldCalls.IsLetter(dead) ? HeldCalls.Identify(dead.Item, held) : "";
        dead.Reason += RequeueDoubts.Describe(tables, entity, dead);
        dead.Reason += KeptLetters.IsOne(dead.Item) ? KeptLetters.Notice : "";
        dead.Reason = Explain(tables, key, dead);
        DeadEffect letter = DeadLetters.ToEffect(key, dead);
        bool isOfDeleted = dead.Item.NeedsEntity && entity.SequenceEqual(dead.Item.Call.Key.Span)
            && dead.Item.AfterErasure == 0 && tables.Rows.ReadHead(entity).Version == 0;
        bool isMessageInDoubt = dead is { IsInDoubt: true, Item: { Queue: OwedQueues.Messages, HeldAs.IsEmpty: true } };
        OwedItem? shown = isMessageInDoubt || isOfDeleted || KeptLetters.IsOne(dead.Item) ? dead.Item : held;
        if (shown is null || (!shown.OutlastsErasure && ErasedWork.MarkOf(tables, entity, shown) != 0))
        {
            return letter;
        }

        // The answers to an AskAll have their requests as parts.
        Message message = shown.Call.Message;
        ReadOnlyMemory<byte> request = message.Parts.Count == 0
            ? message.Json.Memory
            : Encoding.UTF8.GetBytes($"[{string.Join(',', message.Parts.Select(static part => part.Json.ToStringUtf8()))}]");
        return letter with { Effect = letter.Effect with { Payload = request[..Math.Min(request.Length, MaxShownRequestBytes)] } };
    }

    private static QueueStatus StatusOf(QueueRow row) =>
        new QueueStatus(row.Name, row.Pending, row.Dead, QueueCounts.OldestIn(row)).WithWaitingForLimit(row.Parked);

    private static IEnumerable<OwedItem> ItemsOf(EntityTables tables, byte[] key)
    {
        LaneRow lane = tables.Lanes.Find(key)!;
        yield return lane.Head;
        for (ulong position = lane.Head.Position + 1; position < lane.End; position++)
        {
            if (tables.Find(OwedKeys.Item(key, position), OwedItem.Parser) is { } item)
            {
                yield return item;
            }
        }
    }
}
