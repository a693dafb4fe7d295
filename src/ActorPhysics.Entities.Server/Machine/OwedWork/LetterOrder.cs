using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Steps;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.OwedWork;

/// <summary>
/// Knows which dead letters later work of their lane has overtaken. See docs/design/scheduler.md.
/// Invariants: a lane has a <see cref="PassedRow"/> exactly while it has letters with a place, and the places of the
/// items in a lane ascend.
/// </summary>
internal static class LetterOrder
{
    /// <summary>The place of a letter that has no order to keep.</summary>
    public const ulong NoPlace = 1;

    // It decides replicated state, so it cannot change.
    private const int MaxGapsPassed = 64;

    // These begin the names of the table's rows: the letters of a lane by their places, its PassedRow, and the letters
    // of one timer.
    private const byte Letters = (byte)'l';
    private const byte Passed = (byte)'p';
    private const byte Series = (byte)'s';

    private const string Force = "Drop it, or requeue it with --force.";

    /// <summary>Firings with the same value bring the same message, so none of them can overtake another.</summary>
    public static ulong SeriesOf(string timer, Message message) =>
        XxHash64.HashToUInt64([.. Encoding.UTF8.GetBytes($"{timer}\0{message.Name}\0"), .. message.Json.Span]) | 1;

    /// <summary>What the keys of the letters in this one's order begin with; null if it has no place there.</summary>
    public static byte[]? PrefixOf(ReadOnlySpan<byte> entity, OwedItem letter) =>
        letter.Order > NoPlace && IsOrdered(letter) ? KeyOf(Letters, entity, letter) : null;

    public static void Add(EntityTables tables, ReadOnlySpan<byte> entity, OwedItem letter)
    {
        if (PrefixOf(entity, letter) is not { } prefix)
        {
            return;
        }

        tables.Store.Put([.. prefix, .. Bytes(letter.Order)], letter.Id.Span);
        if (letter.Series != 0)
        {
            tables.Store.Put([.. PrefixOfSeries(entity, letter.Series), .. Bytes(letter.Order)], []);
        }

        byte[] passed = KeyOf(Passed, entity, letter);
        if (!tables.Store.TryGet(passed, out _))
        {
            tables.Put(passed, new PassedRow { Order = NoPlace });
        }
    }

    public static void Remove(EntityTables tables, ReadOnlySpan<byte> entity, OwedItem letter)
    {
        if (PrefixOf(entity, letter) is not { } prefix)
        {
            return;
        }

        tables.Store.Delete([.. prefix, .. Bytes(letter.Order)]);
        tables.Store.Delete([.. PrefixOfSeries(entity, letter.Series), .. Bytes(letter.Order)]);

        // Letters mostly go from the first one on, and a scan from the start would pass all their deleted keys.
        if (FindNext(tables, prefix, after: letter.Order) is null && FindNext(tables, prefix, after: 0) is null)
        {
            tables.Store.Delete(KeyOf(Passed, entity, letter));
        }
    }

    /// <summary>Whether a timer has at least so many letters.</summary>
    public static bool HasLetters(EntityTables tables, ReadOnlySpan<byte> entity, ulong series, int count)
    {
        byte[] prefix = PrefixOfSeries(entity, series);
        StoreCursor row = tables.Store.Scan(prefix, KeyBounds.After(prefix));
        return Enumerable.Range(0, count).All(_ => row.MoveNext());
    }

    /// <summary>The first letter of an order behind a place; null if there is none.</summary>
    public static (ulong Place, byte[] Id)? FindNext(EntityTables tables, byte[] prefix, ulong after)
    {
        StoreCursor row = tables.Store.Scan([.. prefix, .. Bytes(after + 1)], KeyBounds.After(prefix));
        return row.MoveNext() ? (BinaryPrimitives.ReadUInt64BigEndian(row.Key[prefix.Length..]), row.Value.ToArray()) : null;
    }

    /// <summary>Call when an item has taken effect, or may have.</summary>
    public static void NotePassed(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem item)
    {
        if (context.MachineVersion < EntityVersions.Release07
            || tables.Queues.Find(item.Queue) is not { Dead: > 0 } || !IsOrdered(item))
        {
            return;
        }

        byte[] key = KeyOf(Passed, entity, item);
        if (tables.Find(key, PassedRow.Parser) is not { } passed)
        {
            return;
        }

        ulong series = SeriesOf(item);
        if (series != passed.Series)
        {
            passed.OtherOrder = Math.Max(passed.OtherOrder, Math.Min(passed.Order, PlaceOf(item)));
        }

        if (PlaceOf(item) > passed.Order)
        {
            passed.Order = PlaceOf(item);
            passed.Series = series;
        }

        tables.Put(key, passed);
    }

    /// <summary>Why only a forced requeue takes the letter; null if any does. The text is not stored.</summary>
    public static string? FindObjection(EntityTables tables, ReadOnlySpan<byte> entity, DeadRow dead)
    {
        OwedItem letter = dead.Item;
        if (letter.Queue == OwedQueues.Periods)
        {
            return letter.Periods.Cause.IsEmpty
                ? "It can only be dropped."
                : "Drop it, or requeue it with --force to make up for each of these periods now.";
        }

        // A process itself decides which of its waits has ended first, and gets no answer of an undone step.
        if (letter.Order == NoPlace || !IsOrdered(letter) || dead.IsAnswered || HeldCalls.IsLetter(dead)
            || StepsFeature.IsNoted(tables, entity, letter) || WorkUnderWay.IsOfUndoneStep(tables, entity, dead))
        {
            return null;
        }

        if (letter.Order == 0)
        {
            return $"It is from before an upgrade or an import, and later work may have overtaken it. {Force}";
        }

        return IsOvertaken(tables, entity, letter)
            ? $"Later work of its order has overtaken it, and it could overwrite newer data. {Force}"
            : null;
    }

    /// <summary>A letter that is forced behind later work is the latest from then on, so it gets the place 0.</summary>
    public static ulong PlaceAfterRequeue(EntityTables tables, ReadOnlySpan<byte> entity, DeadRow dead) =>
        PrefixOf(entity, dead.Item) is not null && !IsOvertaken(tables, entity, dead.Item) ? dead.Item.Order : 0;

    /// <summary>Whether it is a requeued firing that keeps its order among the other requeued ones of its entity.</summary>
    public static bool IsRequeuedInOrder(OwedItem item) =>
        item is { Queue: OwedQueues.Timers, IsUnordered: true, Series: not 0 } && IsOrdered(item);

    /// <summary>The runtime's own messages and timers do no harm in any order.</summary>
    private static bool IsOrdered(OwedItem item) =>
        item is { IsIdempotent: false, Periods: null, Call.Message.Name: not ['$', ..], Queue: not OwedQueues.Erasures }
        && (item.Queue == OwedQueues.Timers || !item.IsUnordered);

    private static bool IsOvertaken(EntityTables tables, ReadOnlySpan<byte> entity, OwedItem letter)
    {
        PassedRow? passed = tables.Find(KeyOf(Passed, entity, letter), PassedRow.Parser);
        bool isSameSeries = letter.Series != 0 && letter.Series == passed?.Series;
        if ((isSameSeries ? passed?.OtherOrder : passed?.Order) > letter.Order)
        {
            return true;
        }

        return letter.Queue == OwedQueues.Timers
            ? HasLaterItem(tables, OwedKeys.TimerLane(entity), letter)
                || HasLaterItem(tables, OwedKeys.RequeuedTimerLane(entity), letter)
            : HasLaterItem(tables, OwedKeys.Lane(entity, letter), letter);
    }

    /// <summary>A requeued letter would come after what waits in its lane.</summary>
    private static bool HasLaterItem(EntityTables tables, byte[] key, OwedItem letter)
    {
        if (tables.Lanes.Find(key) is not { } lane)
        {
            return false;
        }

        for (ulong position = lane.End - 1; lane.End - position <= MaxGapsPassed; position--)
        {
            bool isHead = position == lane.Head.Position;
            OwedItem? item = isHead ? lane.Head : tables.Find(OwedKeys.Item(key, position), OwedItem.Parser);
            if (item is not null && CanOvertake(item, letter))
            {
                return PlaceOf(item) > letter.Order;
            }

            if (isHead)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>An expiry, whose message has no name, waits for a dead timer.</summary>
    private static bool CanOvertake(OwedItem pending, OwedItem letter) =>
        IsOrdered(pending) && pending.Call.Message.Name.Length > 0
        && (letter.Series == 0 || SeriesOf(pending) != letter.Series);

    private static ulong PlaceOf(OwedItem item) => item.Order > NoPlace ? item.Order : item.Number;

    private static ulong SeriesOf(OwedItem item) =>
        item is { Series: 0, Call.Origin: { } firing } ? SeriesOf(firing.Timer, item.Call.Message) : item.Series;

    private static byte[] KeyOf(byte kind, ReadOnlySpan<byte> entity, OwedItem item)
    {
        byte[] lane = item.Queue == OwedQueues.Timers ? OwedKeys.TimerLane(entity) : OwedKeys.Lane(entity, item);
        return EntityKeys.Owned(EntityTable.LetterOrder, entity, [kind, .. XxHash64.Hash(lane)]);
    }

    private static byte[] PrefixOfSeries(ReadOnlySpan<byte> entity, ulong series) =>
        EntityKeys.Owned(EntityTable.LetterOrder, entity, [Series, .. Bytes(series)]);

    private static byte[] Bytes(ulong number)
    {
        byte[] bytes = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(bytes, number);
        return bytes;
    }
}
