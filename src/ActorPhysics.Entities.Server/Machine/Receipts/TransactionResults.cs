using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Erasures;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Receipts;

/// <summary>
/// The stored results of transactions with idempotency keys. A result lies under its key, and each entity that took part has a link to it, which an
/// erasure follows. Invariant: a result expires before its links, also in a shard that gets no writes.
/// </summary>
internal static class TransactionResults
{
    // These decide replicated state, so they cannot change.
    public const ulong LinkLifetimeMs = 2 * ReceiptRules.KeyLifetimeMs;
    private const int SweptPerStep = 1024;
    private const string OrderName = "$erase-result";

    // The horizon counts no longer pause.
    private const ulong IdleStepMs = 60_000;
    private const ulong BusyStepMs = 1000;

    public static bool IsLink(ReadOnlySpan<byte> receipt, in ApplyContext context) =>
        receipt is [(byte)'t', ..] && context.MachineVersion >= EntityVersions.Release05;

    /// <summary>Queues a message to the shard of the result.</summary>
    public static void OrderErasure(in ErasureStep step, ByteString link)
    {
        if (GeneratedMessages.TryParse(ResultLink.Parser, link.Span, out ResultLink? result)
            && EntityRequests.IsKey(ReceiptRules.KeyOfTransaction(result.Shared).Span))
        {
            step.Tables.Lanes.Add(step.Context, step.Entity, new OwedItem
            {
                Id = EffectIds.OfClock(step.Tables.Clock, result.Shared.ToStringUtf8()),
                Queue = OwedQueues.Messages,
                Call = new EntityCall { Key = ReceiptRules.KeyOfTransaction(result.Shared), Message = new Message { Name = OrderName, Json = link } },
                Since = step.Context.Time.UnixMilliseconds,
                AfterErasure = ErasedAnswers.Unanswered,
            });
        }
    }

    public static bool IsOrder(EntityCall call) => call.Key.Span.StartsWith(ReceiptRules.TransactionPrefix) && call.Message.Name == OrderName;

    /// <summary>The field that a reply does not use says whose key it is, and stays.</summary>
    public static Verdict Erase(EntityTables tables, in ApplyContext context, ByteString key, ResultLink link)
    {
        List<byte[]> names = link.IsInShared ? [link.Shared.ToByteArray()] : [];
        if (!link.TenantSuffix.IsEmpty)
        {
            names.Add([.. link.Shared.Span, .. link.TenantSuffix.Span]);
        }

        foreach (byte[] row in names.Select(name => EntityKeys.Owned(EntityTable.Receipts, key.Span, name)))
        {
            if (tables.Find(row, Receipt.Parser) is { Reply: { } reply } receipt)
            {
                receipt.Reply = reply.Kind == ReplyKind.Done
                    ? new CallReply(reply) { Json = ByteString.Empty, IsErased = true }
                    : new CallReply(reply) { Reason = ReceiptRules.ErasedRefusal, IsErased = true };
                tables.Put(row, receipt);
            }
        }

        Tombstones.NoteRemoval(tables, context);
        tables.Save();
        return Verdict.Done;
    }

    /// <summary>Call for each new receipt.</summary>
    public static void NoteStored(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, CallReply reply, ulong expiry)
    {
        if (context.MachineVersion >= EntityVersions.Release05 && entity.StartsWith(ReceiptRules.TransactionPrefix) && ReceiptRules.HasData(reply)
            && expiry > tables.Catalog.ResultsUntil)
        {
            // The margin spares most transactions a write of the catalog.
            tables.ChangeCatalog().ResultsUntil = expiry + IdleStepMs;
        }
    }

    /// <summary>Commits move the horizon and sweep, so nothing is due while they come.</summary>
    public static ulong NextSweep(EntityTables tables) => tables.Catalog.ResultsUntil == 0
        ? ulong.MaxValue
        : Math.Max(tables.Sweeps.Earliest, tables.LastTime + (tables.Sweeps.Earliest <= tables.Horizon ? BusyStepMs : IdleStepMs));

    public static void Sweep(EntityTables tables, LogTime now)
    {
        if (tables.Catalog.ResultsUntil == 0)
        {
            return;
        }

        tables.AdvanceHorizon(now);
        if (ReceiptTable.Sweep(tables, SweptPerStep) < SweptPerStep && tables.Horizon >= tables.Catalog.ResultsUntil)
        {
            tables.ChangeCatalog().ResultsUntil = 0;
        }
    }
}
