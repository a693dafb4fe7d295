using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Rewinds;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.Receipts;

/// <summary>
/// Remembers the replies to calls, idempotency keys and messages, so that each takes effect once. Invariant: a call or message whose receipt may have expired
/// is refused.
/// </summary>
internal static class ReceiptTable
{
    public const ulong CallLifetimeMs = 10 * 60_000;

    // Fewer bytes of old replies stay in an entity's row until its next change.
    private const int SweptFromBytes = 256;

    public static bool HasData(CallReply reply) => !reply.IsErased && (!reply.Json.IsEmpty || reply.Reason.Length > 0 || reply.Caller is not null);

    /// <summary>What a call gets in place of being run; null if it is new.</summary>
    /// <param name="isOtherRequest">Whether its idempotency key was used for another request.</param>
    public static CallReply? FirstReply(EntityTables tables, ReadOnlySpan<byte> entity, EntityRow row, Origin origin, out bool isOtherRequest)
    {
        isOtherRequest = false;
        CallerRow? caller = CallerIn(row, origin);
        for (int i = 0; i < caller?.Receipts.Count; i++)
        {
            if (caller.Receipts[i].Sequence == origin.Sequence)
            {
                return caller.Receipts[i].Reply;
            }
        }

        if (!origin.Receipt.IsEmpty && Find(tables, entity, origin.Receipt.Span) is { } receipt
            && !UndoneReceipts.IsUndone(tables, entity, origin, receipt))
        {
            isOtherRequest = receipt.Fingerprint != origin.Fingerprint;
            return receipt.Reply;
        }

        if (tables.Catalog.HasPutBacks && UndoneReceipts.FindOtherHandling(tables, entity, origin) is { } reply)
        {
            return reply;
        }

        ulong expiry = origin.SentAt + (origin.Caller == 0 ? ReceiptRules.KeyLifetimeMs : CallLifetimeMs);
        bool mayBeForgotten = origin.SentAt != 0 && expiry < tables.HorizonFor(origin.SentAt);
        return mayBeForgotten || origin.Sequence <= caller?.CompletedThrough
            ? new CallReply { Kind = ReplyKind.TooOld, Time = Math.Max(tables.Horizon, tables.Catalog.RewoundAt) }
            : null;
    }

    /// <summary>The receipt of an idempotency key or a message; null if there is none.</summary>
    public static Receipt? Find(EntityTables tables, ReadOnlySpan<byte> entity, ReadOnlySpan<byte> name)
    {
        Receipt? receipt = tables.Find(EntityKeys.Owned(EntityTable.Receipts, entity, name), Receipt.Parser);
        bool hasExpiredInTest = receipt is { KeptThrough: > 0 } && tables.TestClock?.Invoke() > receipt.KeptThrough;
        return hasExpiredInTest ? null : receipt;
    }

    public static bool HasAny(EntityTables tables, ReadOnlySpan<byte> entity)
    {
        byte[] prefix = EntityKeys.Owned(EntityTable.Receipts, entity, []);
        return tables.Store.Scan(prefix, KeyBounds.After(prefix)).MoveNext();
    }

    /// <param name="row">With the state from before the request.</param>
    public static void Record(
        EntityTables tables,
        ReadOnlySpan<byte> entity,
        EntityRow row,
        Origin origin,
        CallReply reply,
        in ApplyContext context,
        ReceiptKind kind = ReceiptKind.Expiring)
    {
        LogTime now = context.Time;
        bool isKept = kind != ReceiptKind.Expiring;

        // A failure does not use the key up: the request may work once the bug is fixed.
        if (!origin.Receipt.IsEmpty && reply is { Kind: not ReplyKind.Failed, LeavesKeyFree: false })
        {
            ulong keyLifetime = AutomaticReceipts.LifetimeOf(origin.Receipt.Span, context.MachineVersion);
            long before = tables.Store.Count;
            ulong clock = context.MachineVersion >= EntityVersions.Release04 && HasData(reply) ? tables.Clock : 0;
            var receipt = new Receipt { Fingerprint = origin.Fingerprint, Reply = reply, Clock = clock };
            receipt.IsFinal = kind == ReceiptKind.Kept && context.MachineVersion >= EntityVersions.Release06;
            if (!isKept)
            {
                UndoneReceipts.NoteHandling(tables, context, entity, origin, receipt);
            }
            else if (kind == ReceiptKind.OfStart && context.MachineVersion >= EntityVersions.Release06)
            {
                UndoneReceipts.NoteHandling(tables, context, entity, origin, receipt);

                // A child whose start was undone exists when that comes again.
                receipt.HasCreatedChild = row.State.IsEmpty || Find(tables, entity, origin.Receipt.Span) is { HasCreatedChild: true };
            }

            bool isMessage = origin.Receipt[0] == 'm';
            receipt.KeptThrough = tables.TestClock is not null && !isMessage ? now.UnixMilliseconds + keyLifetime : 0;
            tables.Put(EntityKeys.Owned(EntityTable.Receipts, entity, origin.Receipt.Span), receipt);
            if (tables.Store.Count > before && receipt.KeptThrough == 0 && !isKept)
            {
                ulong lifetime = TransactionResults.IsLink(origin.Receipt.Span, context)
                    ? 2 * keyLifetime
                    : keyLifetime;
                ulong expiry = Math.Max(origin.SentAt, now.UnixMilliseconds) + lifetime + 1;
                AddSweep(tables, entity, origin.Receipt.Span, expiry);
                TransactionResults.NoteStored(tables, context, entity, reply, expiry);
            }
        }
        else if (origin.Caller != 0)
        {
            if (CallerIn(row, origin) is not { } caller)
            {
                row.Callers.Add(caller = new CallerRow { Caller = origin.Caller });
            }

            caller.CompletedThrough = Math.Max(caller.CompletedThrough, origin.CompletedThrough);
            caller.LastSentAt = Math.Max(caller.LastSentAt, origin.SentAt);
            caller.Receipts.Add(new Receipt { Sequence = origin.Sequence, Reply = reply });
        }
    }

    /// <summary>
    /// Keeps a queued message of an entity to itself from its handler. Its delivery may have begun, or may wait for longer than other receipts last.
    /// </summary>
    public static void RuleOut(in EntityWrite write, OwedItem own, CallReply reply) =>
        Record(write.Tables, write.Entity, write.Row, new Origin { Receipt = EffectIds.ReceiptOf(own) }, reply, write.Context, ReceiptKind.Kept);

    /// <summary>A put-back leaves the sweeps of the receipts that it removes, so the same one may be there.</summary>
    public static void AddSweep(
        EntityTables tables, ReadOnlySpan<byte> entity, ReadOnlySpan<byte> receipt, ulong expiry)
    {
        byte[] sweep = EntityKeys.Timed(EntityTable.Sweeps, expiry, entity, receipt);
        if (!tables.Catalog.HasMembers || !tables.Store.TryGet(sweep, out _))
        {
            tables.Sweeps.Add(sweep);
        }
    }

    /// <summary>Stores an entity's row without the replies that nobody can ask for any more.</summary>
    public static void SaveRow(EntityTables tables, ReadOnlySpan<byte> entity, EntityRow row)
    {
        (int bytes, ulong lastSentAt) = (0, 0);
        for (int i = row.Callers.Count - 1; i >= 0; i--)
        {
            CallerRow caller = row.Callers[i];
            if (caller.LastSentAt + CallLifetimeMs < tables.Horizon)
            {
                row.Callers.RemoveAt(i);
                continue;
            }

            for (int j = caller.Receipts.Count - 1; j >= 0; j--)
            {
                if (caller.Receipts[j].Sequence <= caller.CompletedThrough)
                {
                    caller.Receipts.RemoveAt(j);
                }
            }

            (bytes, lastSentAt) = (bytes + caller.CalculateSize(), Math.Max(lastSentAt, caller.LastSentAt));
        }

        if (!row.AwaitsSweep && bytes > (row.Version == 0 ? 0 : SweptFromBytes))
        {
            row.AwaitsSweep = true;
            tables.Sweeps.Add(EntityKeys.Timed(EntityTable.Sweeps, lastSentAt + CallLifetimeMs + 1, entity));
        }

        if (row is { Version: 0, AwaitsSweep: false })
        {
            tables.Store.Delete(EntityKeys.Row(entity));
        }
        else
        {
            tables.Rows.Save(entity, row);
        }
    }

    /// <summary>Deletes what has expired. That turns no commit into a conflict, so it may touch keys that a transaction has locked.</summary>
    /// <returns>How much that was.</returns>
    public static int Sweep(EntityTables tables, int limit)
    {
        IReadOnlyList<byte[]> taken = tables.Sweeps.TakeThrough(tables.Horizon, limit);
        foreach (byte[] expired in taken)
        {
            ReadOnlySpan<byte> entity = EntityKeys.EntityOf(expired);
            if (EntityKeys.NameOf(expired) is { IsEmpty: false } receipt)
            {
                if (!Members.IsStaleSweep(tables, expired))
                {
                    tables.Store.Delete(EntityKeys.Owned(EntityTable.Receipts, entity, receipt));
                }
                // The files keep a transaction's result, and a later erasure finds no link to it.
                tables.Removals += EntityEnvelope.IsInternal(entity) ? 1 : 0;
                continue;
            }

            EntityRow row = tables.Rows.ReadHead(entity);
            row.AwaitsSweep = false;
            SaveRow(tables, entity, row);
        }

        return taken.Count;
    }

    private static CallerRow? CallerIn(EntityRow row, Origin origin)
    {
        for (int i = 0; i < row.Callers.Count; i++)
        {
            if (row.Callers[i].Caller == origin.Caller)
            {
                return row.Callers[i];
            }
        }

        return null;
    }
}

internal enum ReceiptKind
{
    Expiring,
    Kept,

    /// <summary>It is kept too. Release 0.6.0 notes more about it.</summary>
    OfStart,
}
