using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Collections;
using ActorPhysics.Entities.Server.Machine.Erasures;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Receipts;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>
/// Takes the pages of a put-back that is too large for one commit, and counts each entity's put-backs. See
/// docs/design/rewinds.md.
/// </summary>
internal sealed class PutBacksFeature : Feature
{
    /// <summary>Below this, a receipt's number counts the requeues of its message.</summary>
    public const uint ReceiptsPerPutBack = 1 << 12;

    public override Table[] Tables =>
        [Table.BesideState(EntityTable.PutBacks, afterDeletion: Remains.RowsWithoutData, afterErasure: Remains.RowsWithoutData)];

    /// <summary>Names the entity's last put-back, whether it is committed or not; 0 if it has none, or was deleted since.</summary>
    public static ulong TokenOf(EntityTables tables, ReadOnlySpan<byte> entity) => Find(tables, entity)?.Token ?? 0;

    public static uint CountOf(EntityTables tables, ReadOnlySpan<byte> entity) => Find(tables, entity)?.Count ?? 0;

    public static bool WasPutBack(EntityTables tables, ReadOnlySpan<byte> entity) => CountOf(tables, entity) > 0;

    /// <summary>When an import last brought a line from a backup for the entity, also one that changed nothing; 0 if none has.</summary>
    public static ulong ImportedAt(EntityTables tables, ReadOnlySpan<byte> entity) => Find(tables, entity)?.ImportedAt ?? 0;

    /// <summary>When an operator last replaced the entity's history; 0 if none has.</summary>
    public static ulong ClockOfLastRepair(EntityTables tables, ReadOnlySpan<byte> entity) =>
        Find(tables, entity) is { } row ? Math.Max(row.Clock, row.UndoneReceipts.LastOrDefault()?.To ?? 0) : 0;

    /// <summary>The count with which the receipts of the entity's own messages begin since its last put-back.</summary>
    public static uint ClosedReceiptsOf(PutBackRow row) => unchecked(row.Count * ReceiptsPerPutBack);

    /// <summary>The count for an answer that must pass although it has come since the last put-back.</summary>
    public static uint SecondClosedReceiptsOf(PutBackRow row) => ClosedReceiptsOf(row) + (ReceiptsPerPutBack / 2);

    /// <summary>A timer that fires again leads to answers with the same ids. The state that was put back has not had those.</summary>
    public static void RenewReceipt(EntityTables tables, ReadOnlySpan<byte> entity, OwedItem item)
    {
        if (tables.Catalog.HasPutBacks && item is { Queue: OwedQueues.Messages, ClosedReceipts: 0, IsInherited: false }
            && entity.SequenceEqual(item.Call.Key.Span) && Find(tables, entity) is { } row)
        {
            item.ClosedReceipts = ClosedReceiptsOf(row);
        }
    }

    /// <summary>Call for each message, call and question that an entity makes, since it may repeat one from before a put-back.</summary>
    public static void NoteSend(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem item)
    {
        if (Find(tables, entity) is not { } row)
        {
            return;
        }

        ExpectAnswer(tables, context, entity, row, item);
        if (row.KeepsUndoneMessages)
        {
            UndoneMessages.Supersede(tables, entity, item);
        }
    }

    /// <returns>A conflict if the entity was deleted, or another put-back has begun, since the page before.</returns>
    public static Verdict Apply(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, PutBackPage page)
    {
        PutBackRow row = Find(tables, entity) ?? new PutBackRow();
        if (row.Token != page.Token)
        {
            if (page is not { Number: 1, Timers.Count: 0 })
            {
                return Verdict.Conflict;
            }

            Begin(tables, entity, row, page.Token);
        }

        if (page.Number <= row.Pages)
        {
            return Verdict.Done;
        }

        row.Pages = page.Number;
        if (page.Items is { } items)
        {
            ItemRows.Apply(tables, context, entity, row.Staged ??= new EntityRow(), items);
        }

        if (page.StagedTimers.Count > 0)
        {
            ArrivingTimers.Stage(tables, context, entity, row.StagedTimers ??= new EntityRow(), page.StagedTimers);
        }

        ExportedTimers.PutBack(tables, context, entity, page.Timers);
        Save(tables, entity, row);
        tables.Save();
        return Verdict.Done;
    }

    public override void OnPutBack(in EntityWrite write, PutBack back)
    {
        PutBackRow row = Find(write.Tables, write.Entity) ?? new PutBackRow();
        bool hasStagedTimers = false;
        if (back is { IsStaged: true, ReplacesTimers: true } && row.StagedTimers is { } timers)
        {
            hasStagedTimers = true;
            ArrivingTimers.Begin(write, timers);
            row.StagedTimers = null;
        }

        if (back is { IsStaged: true, ReplacesCollections: true })
        {
            write.Row.Collections.Add(row.Staged?.Collections ?? []);
            row.Staged = null;
        }
        else
        {
            Begin(write.Tables, write.Entity, row, back.Token);
        }

        RepeatWork(write, row, back, hasStagedTimers, hasLivedHere: write.Commit.ExpectedVersion != 0);
    }

    public override void OnOutcome(in EntityWrite write, Outcome outcome, OutcomeIds? ids)
    {
        UndoneReceipts.NoteRepair(write, outcome);
        if (outcome.ImportedAsOf != 0)
        {
            PutBackRow row = Find(write.Tables, write.Entity) ?? new PutBackRow();
            row.ImportedAt = write.Context.Time.UnixMilliseconds;
            LostReceipts.NoteImport(write.Tables, write.Entity, row, outcome.StateClock);
            Save(write.Tables, write.Entity, row);
        }

        if (outcome.Resends is { } line)
        {
            RepeatWork(write, Find(write.Tables, write.Entity) ?? new PutBackRow(), line, hasStagedTimers: false, hasLivedHere: false);
        }
    }

    public override void OnDelete(in EntityWrite write)
    {
        if (Find(write.Tables, write.Entity) is { } row)
        {
            Begin(write.Tables, write.Entity, row, token: 0);
            row.CancelledPeriods.Clear();
            Save(write.Tables, write.Entity, row);
        }
    }

    public override void OnMerge(EntityTables tables, Catalog arriving) => tables.ChangeCatalog().HasPutBacks |= arriving.HasPutBacks;

    public static PutBackRow? Find(EntityTables tables, ReadOnlySpan<byte> entity) =>
        tables.Catalog.HasPutBacks ? tables.Find(KeyOf(entity), PutBackRow.Parser) : null;

    public static void Save(EntityTables tables, ReadOnlySpan<byte> entity, PutBackRow row)
    {
        tables.ChangeCatalog().HasPutBacks = true;
        tables.Put(KeyOf(entity), row);
    }

    /// <summary>A put-back of a later release takes the place of all that this row says.</summary>
    public static void Forget(EntityTables tables, ReadOnlySpan<byte> entity)
    {
        ArrivingTimers.DropAll(tables, entity);
        if (Find(tables, entity) is { } row)
        {
            Begin(tables, entity, row, token: 0);
            tables.Store.Delete(KeyOf(entity));
        }
    }

    /// <param name="hasLivedHere">Whether the entity suggests by itself that the backup is of this cluster.</param>
    private static void RepeatWork(in EntityWrite write, PutBackRow row, PutBack back, bool hasStagedTimers, bool hasLivedHere)
    {
        // In another cluster, or after a restore, a receiver may have no receipt for a message that its state has had.
        bool mayBeDiscarded = back.HasIsOfThisCluster && write.Tables.Catalog.RestoredClock != 0;
        bool mayLackReceipts = !back.IsOfThisCluster && (!hasLivedHere || row.IsFromElsewhere || mayBeDiscarded);
        if (back.HasIsOfThisCluster)
        {
            row.IsFromElsewhere = mayLackReceipts && Tombstones.Find(write.Tables, write.Entity) is null;
        }

        row.Count++;
        WorkUnderWay.Undo(write, back, row, hasStagedTimers);
        Save(write.Tables, write.Entity, row);
        ExportedMessages.PutBack(write, back.Sent, mayLackReceipts);
        ExportedRequests.PutBack(write, row, back);
    }

    /// <summary>
    /// A step makes a request again. The answer to its first time may have come since the put-back, when no step waited for it. The receipt of that
    /// one must not swallow the answer for which the step waits now.
    /// </summary>
    private static void ExpectAnswer(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, PutBackRow row, OwedItem request)
    {
        if (request.Call is { AnswerToken: not 0, Message.StepTag: not 0 } && context.MachineVersion >= EntityVersions.Release06)
        {
            var answer = new OwedItem { Id = EffectIds.OfAnswer(request.Id), ClosedReceipts = ClosedReceiptsOf(row) };
            if (ReceiptTable.Find(tables, entity, EffectIds.ReceiptOf(answer).Span) is not null)
            {
                request.ClosedAnswerReceipts = SecondClosedReceiptsOf(row);
            }
        }
    }

    private static void Begin(EntityTables tables, ReadOnlySpan<byte> entity, PutBackRow row, ulong token)
    {
        ItemRows.DropAll(tables, entity, row.Staged ?? new EntityRow());
        ItemRows.DropAll(tables, entity, row.StagedTimers ?? new EntityRow());
        row.Staged = null;
        row.StagedTimers = null;
        row.Token = token;
        row.Pages = 0;
    }

    private static byte[] KeyOf(ReadOnlySpan<byte> entity) => [(byte)EntityTable.PutBacks, .. entity];
}
