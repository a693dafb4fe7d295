using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Erasures;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Steps;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>
/// What the steps of each process have sent. A put-back leaves those rows, as it leaves the receivers, and notes which of them it has undone.
/// See docs/design/processes.md.
/// </summary>
internal sealed class StepRequestsFeature : Feature
{
    // It decides replicated state, so it cannot change.
    private const int MaxUndoneRanges = 16;

    // The hash of a subject may identify a person, so an erasure takes the rows.
    public override Table[] Tables =>
        [Table.BesideState(EntityTable.StepRequests, afterDeletion: Remains.RowsWithoutData, afterErasure: Remains.Nothing)];

    /// <summary>Call while the entity still has its former state.</summary>
    /// <param name="asOf">The time of the state that is put back.</param>
    public static void Undo(in EntityWrite write, ulong asOf)
    {
        PutBackRow row = PutBacksFeature.Find(write.Tables, write.Entity) ?? new PutBackRow();
        row.Undone.Add(new ClockRange { From = asOf << StreamRequests.ClockCounterBits, To = write.Tables.Tick(write.Context.Time) });
        if (row.Undone is [var oldest, var next, ..] and { Count: > MaxUndoneRanges })
        {
            next.From = Math.Min(oldest.From, next.From);
            row.Undone.RemoveAt(0);
        }

        row.UnrecordedSteps = UnrecordedHistory.Count(write, asOf, row.UnrecordedSteps);
        PutBacksFeature.Save(write.Tables, write.Entity, row);
    }

    /// <summary>The ranges that the present state lacks, in ascending order. A put-back that was itself undone has none.</summary>
    public static IEnumerable<ClockRange> RangesOf(PutBackRow row)
    {
        Stack<ClockRange> ranges = [];
        foreach (ClockRange range in row.Undone.Reverse())
        {
            if (!ranges.TryPeek(out ClockRange? later) || range.To < later.From)
            {
                ranges.Push(range);
            }
        }

        return ranges;
    }

    public override void BeforeCommit(in EntityWrite write)
    {
        StepTargets.AddReceivers(write);
        for (int i = 0; i < write.Commit.Outcomes.Count && write.Tables.Catalog.HasPutBacks; i++)
        {
            UnrecordedHistory.NoteDoubt(write, write.Commit.Outcomes[i]);
        }
    }

    public override void OnErase(in EntityWrite write, ErasureRow rest)
    {
        if (write.Context.MachineVersion >= EntityVersions.Release06)
        {
            rest.NextStepRequest = ByteString.CopyFrom(StepRequestKeys.PrefixOf(write.Entity));
        }
    }

    public override bool ContinueErasure(in ErasureStep step)
    {
        if (!step.Rest.NextStepRequest.IsEmpty)
        {
            step.Rest.NextStepRequest = RemoveRows(step);
        }

        return !step.Rest.NextStepRequest.IsEmpty;
    }

    public override void OnOutcome(in EntityWrite write, Outcome outcome, OutcomeIds? ids)
    {
        if (ids is not { IsOfClient: true } && StepsFeature.EntersStep(outcome))
        {
            UnrecordedHistory.Advance(write, outcome);
        }
    }

    /// <summary>Nothing reads the rows from version 25 on, so a job removes them.</summary>
    public static void BeginRemoval(EntityTables tables)
    {
        if (tables.Scan(EntityTable.StepRequests).MoveNext())
        {
            tables.ChangeCatalog().ObsoleteFrom = ByteString.CopyFrom((byte)EntityTable.StepRequests);
        }
    }

    public override void OnMerge(EntityTables tables, Catalog arriving)
    {
        if (!arriving.ObsoleteFrom.IsEmpty)
        {
            tables.ChangeCatalog().ObsoleteFrom = ByteString.CopyFrom((byte)EntityTable.StepRequests);
        }
    }

    public override ulong NextDue(EntityTables tables) => tables.Catalog.ObsoleteFrom.IsEmpty ? Never : AtOnce;

    public override void Step(EntityTables tables, in ApplyContext context)
    {
        if (tables.Catalog.ObsoleteFrom.IsEmpty)
        {
            return;
        }

        List<byte[]> keys = [];
        StoreCursor row = tables.Store.Scan(tables.Catalog.ObsoleteFrom.Span, [(byte)EntityTable.StepRequests + 1]);
        bool hasMore;
        while ((hasMore = row.MoveNext()) && keys.Count < ErasuresFeature.RowsPerStep)
        {
            keys.Add(row.Key.ToArray());
        }

        tables.ChangeCatalog().ObsoleteFrom = hasMore ? ByteString.CopyFrom(row.Key) : ByteString.Empty;
        keys.ForEach(key => tables.Store.Delete(key));
    }

    /// <summary>Returns where to go on; empty at the end.</summary>
    private static ByteString RemoveRows(in ErasureStep step)
    {
        List<byte[]> erased = [];
        StoreCursor cursor = step.Tables.Store.Scan(step.Rest.NextStepRequest.Span, KeyBounds.After(StepRequestKeys.PrefixOf(step.Entity)));
        bool hasMore;
        for (int rows = 0; (hasMore = cursor.MoveNext()) && rows < ErasuresFeature.RowsPerStep; rows++)
        {
            if (StepRequestKeys.ClockOf(cursor.Key, cursor.Value) < step.Clock)
            {
                erased.Add(cursor.Key.ToArray());
            }
        }

        ByteString next = hasMore ? ByteString.CopyFrom(cursor.Key) : ByteString.Empty;
        foreach (byte[] key in erased)
        {
            step.Tables.Store.Delete(key);
        }

        return next;
    }
}
