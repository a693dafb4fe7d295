using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Rewinds;
using ActorPhysics.Entities.Server.Machine.Steps;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.OwedWork;

/// <summary>One command of an operator that requeues or drops dead letters.</summary>
/// <param name="keepsOrder">Whether the shard's version has a <see cref="LetterOrder"/>.</param>
internal sealed class LetterChange(
    EntityTables tables, ApplyContext context, DeadLetterFilter filter, DeadLetterAction action, bool keepsOrder)
{
    // These decide replicated state, so they cannot change.
    private const int RowsPerStep = 1000;
    private const int BytesPerStep = 8 * 1024 * 1024;

    // For each order, the place up to which this command has looked at its letters.
    private readonly Dictionary<ByteString, ulong> _seenThrough = [];
    private int _changed;
    private int _inDoubt;
    private int _requeuedEarly;
    private long _bytesRequeuedEarly;

    /// <summary>An operator who names ids sends the command once, so it must do all that it is told.</summary>
    private bool IsStepFull =>
        filter.Ids.IsEmpty && (_requeuedEarly >= RowsPerStep || _bytesRequeuedEarly >= BytesPerStep);

    /// <inheritdoc cref="IOwingMachine.ChangeDead"/>
    public DeadLetterChange Apply(EffectId? after)
    {
        EffectId? last = null;
        List<byte[]> keys = filter.Ids.IsEmpty ? KeysAfter(after, out last) : [.. filter.Ids.Order().SelectMany(KeysOf)];
        for (int i = 0; i < keys.Count; i++)
        {
            // It is gone if it was requeued ahead of a later letter of its order.
            if (tables.Find(keys[i], DeadRow.Parser) is not { } dead || !IsChosen(keys[i], dead))
            {
                continue;
            }

            if (LacksForce(keys[i], dead))
            {
                _inDoubt++;
            }
            else if (TryRequeueEarlier(keys[i], dead))
            {
                Change(keys[i], dead);
            }
            else
            {
                last = i == 0 ? after.GetValueOrDefault() : IdOf(keys[i - 1]);
                break;
            }
        }

        // Release 0.3.0 applies this command too, and writes nothing.
        if (_changed > 0)
        {
            tables.Save();
        }

        return new DeadLetterChange(_changed, _inDoubt, last);
    }

    private static EffectId IdOf(byte[] key) => EffectIds.Decode(ByteString.CopyFrom(key, 1, EffectIds.Bytes));

    private bool IsChosen(byte[] key, DeadRow dead) =>
        filter.Matches(DeadLetters.ToEffect(key, dead)) && (action == DeadLetterAction.Drop || CanBeRequeued(key, dead));

    private bool LacksForce(byte[] key, DeadRow dead)
    {
        ReadOnlySpan<byte> entity = EntityKeys.EntityOf(key);
        return action == DeadLetterAction.Requeue
            && (IsBeyondReceipts(dead, context.Time) || RequeueDoubts.Find(tables, entity, dead) is not null
                || (keepsOrder && LetterOrder.FindObjection(tables, entity, dead) is not null));
    }

    /// <summary>Letters are met in the order of their ids, and must return to their lane in the order of their sending.</summary>
    /// <returns>False if some are left for the next command.</returns>
    private bool TryRequeueEarlier(byte[] key, DeadRow dead)
    {
        ReadOnlySpan<byte> entity = EntityKeys.EntityOf(key);
        if (action == DeadLetterAction.Drop || LetterOrder.PrefixOf(entity, dead.Item) is not { } prefix)
        {
            return true;
        }

        ByteString order = ByteString.CopyFrom(prefix);
        ulong seen = _seenThrough.GetValueOrDefault(order);
        while (LetterOrder.FindNext(tables, prefix, after: seen) is var (place, id) && place < dead.Item.Order)
        {
            if (IsStepFull)
            {
                return false;
            }

            byte[] earlierKey = OwedKeys.Dead(id, entity);
            DeadRow earlier = tables.Find(earlierKey, DeadRow.Parser)!;
            if (IsChosen(earlierKey, earlier) && !LacksForce(earlierKey, earlier))
            {
                _requeuedEarly++;
                _bytesRequeuedEarly += earlier.CalculateSize();
                Change(earlierKey, earlier);
            }

            _seenThrough[order] = seen = place;
        }

        return true;
    }

    private void Change(byte[] key, DeadRow dead)
    {
        ReadOnlySpan<byte> entity = EntityKeys.EntityOf(key);
        ulong order = keepsOrder ? LetterOrder.PlaceAfterRequeue(tables, entity, dead) : 0;
        DeadLetters.Remove(tables, key);
        KeptLetters.NoteRemoval(tables, context, entity, dead.Item);
        _changed++;
        if (HeldCalls.IsLetter(dead))
        {
            HeldCalls.Decide(tables, context, entity, dead.Item, action);
        }
        else if (action == DeadLetterAction.Drop && !IsAwaitedByFanOut(key, dead))
        {
            Drop(entity, dead.Item);
        }
        else if (!WorkUnderWay.IsOfUndoneStep(tables, entity, dead))
        {
            Requeue(entity, dead, isForced: action != DeadLetterAction.Requeue, order);
        }
    }

    private bool CanBeRequeued(ReadOnlySpan<byte> key, DeadRow dead) =>
        !dead.IsAnswered && dead.Item.Periods is not { Cause.IsEmpty: true }
        && !ReplacementJobs.IsUndone(tables, EntityKeys.EntityOf(key), dead.Item)
        && (dead.Item.OutlastsErasure || !DeadLetterErasures.IsOfErased(tables, key, dead));

    /// <summary>Nothing else would move the fan-out on, so a drop sends this message again. It does nothing if the fan-out has ended.</summary>
    private bool IsAwaitedByFanOut(ReadOnlySpan<byte> key, DeadRow dead) =>
        dead.Item.Call.Message?.Name == StepItems.NextMessage && CanBeRequeued(key, dead)
        && tables.Rows.ReadHead(EntityKeys.EntityOf(key)).Collections.Any(static each => each.Name == StepItems.Main);

    /// <summary>A message whose receiver has answered that it cannot know has no time of sending any more.</summary>
    private static bool IsBeyondReceipts(DeadRow dead, LogTime now) =>
        dead.IsInDoubt && dead.Item.SentAt + ReceiptRules.KeyLifetimeMs < now.UnixMilliseconds;

    private void Drop(ReadOnlySpan<byte> entity, OwedItem item)
    {
        StepsFeature.Forget(tables, entity, item);
        if (item.Call.Origin is { } firing && TimerRows.FindAwaited(tables, entity, firing) is not null)
        {
            TimerRows.Remove(tables, entity, firing.Timer);
        }
    }

    /// <param name="order">The place in its order that it keeps; 0 if it takes a new one.</param>
    private void Requeue(ReadOnlySpan<byte> entity, DeadRow dead, bool isForced, ulong order)
    {
        OwedItem former = dead.Item.Queue == OwedQueues.Periods ? PeriodRecords.ToFiring(dead.Item) : dead.Item;
        ulong headStart = ShardHeadStarts.Of(tables, former, context.Time);

        // Whoever forces a held job has decided about its calls. A shard without the upgrade may have a replica of release 0.5.0.
        bool endsDoubt = isForced && dead.IsInDoubt && tables.Catalog.KeysUpgrade is not null;
        ulong putBackMark = former.FirstRun is null ? 0 : headStart & HeadStart.PutBackMark;
        tables.Lanes.Add(context, entity, new OwedItem
        {
            Id = former.Id,
            Queue = former.Queue,
            LimitKey = former.LimitKey,
            OwnKey = former.OwnKey,
            Call = former.Call,
            HeadStartMs = endsDoubt ? HeadStart.WithoutDoubt(headStart) | putBackMark : headStart,
            FirstRun = former.FirstRun,
            HeldAs = former.HeldAs,
            Repeats = former.Repeats,
            OutlastsErasure = former.OutlastsErasure,
            MayBeLost = former.MayBeLost,
            IsIdempotent = former.IsIdempotent,
            NeedsEntity = keepsOrder && DeletedEntities.IsNeededByRequeued(former),
            Order = order,
            Series = former.Series,
            Periods = former.Periods,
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

    private List<byte[]> KeysOf(EffectId id)
    {
        byte[] prefix = OwedKeys.Dead(EffectIds.Encode(id).Span, []);
        List<byte[]> keys = [];
        for (StoreCursor row = tables.Store.Scan(prefix, KeyBounds.After(prefix)); row.MoveNext();)
        {
            keys.Add(row.Key.ToArray());
        }

        return keys;
    }

    /// <param name="last">Null if no row follows those that are returned.</param>
    private List<byte[]> KeysAfter(EffectId? after, out EffectId? last)
    {
        byte[] from = after is { } id ? KeyBounds.After(OwedKeys.Dead(EffectIds.Encode(id).Span, [])) : OwedKeys.Dead([], []);
        List<byte[]> keys = [];
        int bytes = 0;
        for (StoreCursor row = tables.Store.Scan(from, [(byte)EntityTable.DeadLetters + 1]); row.MoveNext(); bytes += row.Value.Length)
        {
            if (keys.Count == RowsPerStep || bytes >= BytesPerStep)
            {
                last = IdOf(keys[^1]);
                return keys;
            }

            keys.Add(row.Key.ToArray());
        }

        last = null;
        return keys;
    }
}
