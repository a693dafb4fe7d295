using System.Buffers.Binary;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Erasures;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>
/// Keeps for a day the messages that a put-back has repeated, so that a receiver which is put back later can get them
/// again. A key has the sender, the receiver and the clock of the delivery. The row with the clock 0 stands for the
/// repeats that are pending. See docs/design/rewinds.md.
/// </summary>
internal sealed class KeptRepeatsFeature : Feature
{
    // These decide replicated state, so they cannot change.
    private const int RowsPerStep = 256;
    private const int BytesPerStep = 1024 * 1024;
    private const ulong ExpiryStepMs = 60_000;

    public override Table[] Tables =>
    [
        Table.BesideState(EntityTable.KeptRepeats, afterDeletion: Remains.Data, afterErasure: Remains.Nothing),
        Table.BesideState(EntityTable.RepeatExpiries, afterDeletion: Remains.RowsWithoutData, afterErasure: Remains.RowsWithoutData).ByTime(),
    ];

    /// <summary>Call when an item is queued. Its receiver may be put back between its delivery and its settlement.</summary>
    public static void NoteQueued(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> sender, OwedItem item)
    {
        if (IsRepeat(context, sender, item) && !tables.Store.TryGet(KeyOf(sender, item.Call.Key.Span, clock: 0), out _))
        {
            Add(tables, context, sender, item.Call.Key.Span, clock: 0, new ResendRepeats());
        }
    }

    /// <summary>Call when an item has left its lane.</summary>
    public static void NoteEnd(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> sender, OwedItem item, Settlement end)
    {
        bool isDelivered = end.Kind == SettlementKind.Done && (item.Call.AnswerToken == 0 || end.Answer is { HasBody: true });
        if (!isDelivered || !IsRepeat(context, sender, item))
        {
            return;
        }

        // Its first time may have been given up.
        DeadLetters.Remove(tables, OwedKeys.Dead(item.Id.Span, sender));

        // The sender has had its answer.
        var again = new OwedItem
        {
            Id = item.Id,
            Queue = item.Queue,
            Call = new EntityCall { Key = item.Call.Key, Message = new Message(item.Call.Message) { StepTag = 0 } },
            SentAt = item.SentAt,
            ClosedReceipts = item.ClosedReceipts,
            HeadStartMs = item.HeadStartMs,
            FirstRun = item.FirstRun,
            OutlastsErasure = item.OutlastsErasure,
        };
        if (item.Number <= tables.Find(KeyOf(sender, item.Call.Key.Span, clock: 0), ResendRepeats.Parser)?.Through)
        {
            Send(tables, context, sender, again);
        }
        else
        {
            Add(tables, context, sender, item.Call.Key.Span, tables.Tick(context.Time), again);
        }
    }

    /// <returns>A conflict while more are left.</returns>
    public static Verdict Resend(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> sender, ResendRepeats order)
    {
        byte[] pending = KeyOf(sender, order.Receiver.Span, clock: 0);
        if (tables.Find(pending, ResendRepeats.Parser)?.Through < order.Through)
        {
            tables.Put(pending, new ResendRepeats { Through = order.Through });
        }

        List<(byte[] Key, OwedItem Item)> kept = [];
        StoreCursor row = tables.Store.Scan([.. pending, 0], KeyBounds.After(pending[..^sizeof(ulong)]));
        bool hasMore;
        for (int bytes = 0; (hasMore = row.MoveNext() && ClockOf(row.Key) <= order.Through) && kept.Count < RowsPerStep && bytes < BytesPerStep;)
        {
            kept.Add((row.Key.ToArray(), OwedItem.Parser.ParseFrom(row.Value)));
            bytes += row.Value.Length;
        }

        // A state that has replaced the sender's may not have sent them.
        ulong validAfter = Math.Max(Tombstones.ClockOf(tables, sender), PutBacksFeature.ClockOfLastRepair(tables, sender));
        foreach ((byte[] key, OwedItem item) in kept)
        {
            tables.Store.Delete(key);
            if (ClockOf(key) > validAfter)
            {
                Send(tables, context, sender, item);
            }
        }

        tables.Save();
        return hasMore ? Verdict.Conflict : Verdict.Done;
    }

    public override void OnErase(in EntityWrite write, ErasureRow rest)
    {
        if (write.Context.MachineVersion >= EntityVersions.Release06 && !write.Tables.RepeatExpiries.IsEmpty)
        {
            rest.NextRepeat = ByteString.CopyFrom(PrefixOf(write.Entity));
        }
    }

    public override bool ContinueErasure(in ErasureStep step)
    {
        if (step.Rest.NextRepeat.IsEmpty)
        {
            return false;
        }

        List<byte[]> keys = [];
        StoreCursor row = step.Tables.Store.Scan(step.Rest.NextRepeat.Span, KeyBounds.After(PrefixOf(step.Entity)));
        bool hasMore;
        while ((hasMore = row.MoveNext()) && keys.Count < RowsPerStep)
        {
            keys.Add(row.Key.ToArray());
        }

        step.Rest.NextRepeat = hasMore ? ByteString.CopyFrom(row.Key) : ByteString.Empty;
        foreach (byte[] key in keys)
        {
            if (ClockOf(key) < step.Clock)
            {
                step.Tables.Store.Delete(key);
            }
        }

        return hasMore;
    }

    public override ulong NextDue(EntityTables tables) => tables.RepeatExpiries.Earliest;

    public override void Step(EntityTables tables, in ApplyContext context)
    {
        foreach (byte[] expired in tables.RepeatExpiries.TakeThrough(context.Time.UnixMilliseconds, RowsPerStep))
        {
            tables.Store.Delete([(byte)EntityTable.KeptRepeats, .. expired.AsSpan(EntityKeys.TimedBytes)]);
        }
    }

    private static bool IsRepeat(in ApplyContext context, ReadOnlySpan<byte> sender, OwedItem item) =>
        item is { FirstRun: not null, IsUndone: false, UnsentSince: 0, AfterErasure: 0 }
        && context.MachineVersion >= EntityVersions.Release06 && UnsentMessages.IsToOther(sender, item);

    private static void Send(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> sender, OwedItem item)
    {
        item.Since = context.Time.UnixMilliseconds;
        tables.Lanes.Add(context, sender, item);
    }

    private static void Add(
        EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> sender, ReadOnlySpan<byte> receiver, ulong clock, IMessage row)
    {
        byte[] key = KeyOf(sender, receiver, clock);
        tables.Put(key, row);

        // Rows expire together, so that few entries of time are logged for them.
        ulong expiry = (((context.Time.UnixMilliseconds + ReceiptRules.KeyLifetimeMs) / ExpiryStepMs) + 1) * ExpiryStepMs;
        byte[] timed = EntityKeys.Timed(EntityTable.RepeatExpiries, expiry, sender, key.AsSpan(sender.Length + 2));
        if (!tables.Store.TryGet(timed, out _))
        {
            tables.RepeatExpiries.Add(timed);
        }
    }

    private static byte[] PrefixOf(ReadOnlySpan<byte> sender) => EntityKeys.Owned(EntityTable.KeptRepeats, sender, []);

    private static byte[] KeyOf(ReadOnlySpan<byte> sender, ReadOnlySpan<byte> receiver, ulong clock) =>
        [.. PrefixOf(sender), .. receiver, 0, .. SortableNumber.Bytes((long)clock)];

    private static ulong ClockOf(ReadOnlySpan<byte> key) => BinaryPrimitives.ReadUInt64BigEndian(key[^sizeof(ulong)..]);
}
