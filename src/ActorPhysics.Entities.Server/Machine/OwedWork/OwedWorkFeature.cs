using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.OwedWork;

/// <summary>
/// The messages, calls and questions that entities have sent, and the timers that are due. They are delivered even if their entity is deleted or
/// erased. See docs/design/scheduler.md.
/// </summary>
internal sealed class OwedWorkFeature : Feature
{
    public override Table[] Tables =>
    [
        Table.OfShard(EntityTable.Queues),
        Staying(EntityTable.Lanes, Remains.DataUntilDelivered) with { IsCounted = true },
        Staying(EntityTable.Followers, Remains.DataUntilDelivered) with { IsCounted = true },
        Staying(EntityTable.Gathers, Remains.DataUntilDelivered),
        Staying(EntityTable.NamedCalls, Remains.RowsWithoutData),
        Staying(EntityTable.Deadlines, Remains.RowsWithoutData).ByTime(),
        Staying(EntityTable.QueueIndex, Remains.RowsWithoutData) with { EntityAt = OwedKeys.RankedBytesOf },
        Table.BesideState(EntityTable.DeadLetters, afterDeletion: Remains.Data,
            afterErasure: Remains.DataUntilDelivered).Rewound() with
        {
            EntityAt = static _ => 1 + EffectIds.Bytes,
            IsCounted = true,
        },
        Staying(EntityTable.LetterOrder, Remains.RowsWithoutData),
    ];

    public override void OnErase(in EntityWrite write, ErasureRow rest)
    {
        if (write.Context.MachineVersion >= EntityVersions.Release05)
        {
            rest.NextOwed = ErasedWork.StartOf(write.Entity);
            DeadLetterErasures.RequirePass(write.Tables, write.Context.MachineVersion);
        }
    }

    public override bool ContinueErasure(in ErasureStep step) => ErasedWork.Continue(step);

    public override bool IsRemoving(EntityTables tables, ulong clock) => tables.Catalog.DeadLetterPass?.Served < clock;

    public override void OnMerge(EntityTables tables, Catalog arriving)
    {
        if (arriving.AtMostOnce is not null)
        {
            tables.ChangeCatalog().AtMostOnce ??= arriving.AtMostOnce;
        }

        if (arriving.DeadLetterPass is not null)
        {
            DeadLetterErasures.BeginPass(tables);
        }
    }

    public override void OnOutcome(in EntityWrite write, Outcome outcome, OutcomeIds? ids)
    {
        DeletedEntities.Mark(write, outcome);
        if (ids is null)
        {
            return;
        }

        SkippedPeriods.NoteWork(write, outcome, ids);
        for (int i = 0; i < outcome.Sends.Count; i++)
        {
            Sends.Add(write.Tables, write.Context, write.Key, write.Row, outcome.Sends[i], ids);
        }
    }

    public override void Count(EntityTables counts, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int change)
    {
        if (key[0] == (byte)EntityTable.DeadLetters)
        {
            counts.Queues.CountDead(DeadRow.Parser.ParseFrom(value).Item, change);
        }
        else if (key[0] == (byte)EntityTable.Lanes)
        {
            LaneRow lane = LaneRow.Parser.ParseFrom(value);
            counts.Queues.Count(lane.Head, change);
            counts.Queues.Change(lane.Head.Queue).Parked += lane.State == LaneState.Parked ? change : 0;
        }
        else
        {
            counts.Queues.Count(OwedItem.Parser.ParseFrom(value), change);
        }
    }

    public override void ClearCounts(EntityTables tables) => tables.Queues.Clear();

    public override void AddCounts(EntityTables tables, EntityTables counts)
    {
        tables.Queues.Add(counts.Queues);
        tables.Queues.ResumeTurns();
    }

    public override void Recount(EntityTables tables)
    {
        base.Recount(tables);
        tables.Queues.ResumeTurns();
    }

    public override ulong NextDue(EntityTables tables) => tables.Catalog.DeadLetterPass is null ? tables.Deadlines.Earliest : AtOnce;

    public override void Step(EntityTables tables, in ApplyContext context)
    {
        Sends.EndOverdueCalls(tables, context, TimersFeature.DuePerStep);
        DeadLetterErasures.Step(tables, context.MachineVersion);
    }

    private static Table Staying(EntityTable id, Remains remains) =>
        Table.BesideState(id, afterDeletion: remains, afterErasure: remains).Rewound();
}
