using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Clocks;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.Timers;

/// <summary>The entities' timers. One that is due becomes owed work.</summary>
internal sealed class TimersFeature : Feature
{
    /// <summary>Also of deadlines. It decides replicated state, so it cannot change.</summary>
    public const int DuePerStep = 256;

    public override Table[] Tables =>
    [
        Table.WithState(EntityTable.Timers) with { IsCounted = true },
        Table.WithState(EntityTable.DueTimers).ByTime(),
        Table.WithState(EntityTable.ArrivingTimers).ByTime(),
        Table.BesideState(EntityTable.TimerCancellations, afterDeletion: Remains.Nothing, afterErasure: Remains.Nothing).ByTime(),
    ];

    public override void OnErase(in EntityWrite write, ErasureRow rest)
    {
        if (write.Context.MachineVersion >= EntityVersions.Release05)
        {
            TimerCancellations.Begin(write.Tables, write.Entity, erases: true);
            return;
        }

        foreach (TimerRow timer in TimerRows.ReadAll(write.Tables, write.Entity))
        {
            TimerRows.RemoveDeadLetter(write.Tables, write.Entity, timer);
        }
    }

    public override void OnDelete(in EntityWrite write)
    {
        ArrivingTimers.DropAll(write.Tables, write.Entity);
        if (write.Context.MachineVersion >= EntityVersions.Release05)
        {
            TimerCancellations.Begin(write.Tables, write.Entity, erases: false);
        }
        else
        {
            TimerRows.CancelAll(write.Tables, write.Entity);
        }
    }

    public override bool IsRemoving(EntityTables tables, ulong clock) => !tables.TimerCancellations.IsEmpty;

    public override void OnPutBack(in EntityWrite write, PutBack back)
    {
        if (back.ReplacesTimers)
        {
            OnDelete(write);
        }

        foreach (TimerRow timer in back.Timers)
        {
            ArrivingTimers.Drop(write, timer.Name);
        }

        SkippedPeriods.NotePutBack(write, back);
        ExportedTimers.PutBack(write.Tables, write.Context, write.Entity, back.Timers);
    }

    public override void OnOutcome(in EntityWrite write, Outcome outcome, OutcomeIds? ids)
    {
        if (outcome.Missed is { MakeUps.Count: > 0 } runs)
        {
            PeriodRecords.NoteSkippedRuns(write, runs);
        }

        RepeatedTimers.NoteCancellations(write, outcome, ids);
        for (int i = 0; i < outcome.Timers.Count; i++)
        {
            TimerRow timer = outcome.Timers[i];
            bool getsCause = ids is not null && timer.Message is not null;
            if (getsCause)
            {
                ClockRepair.UseLogTime(timer, write.Context.Time);
            }

            RepeatedTimers.Mark(write, outcome, timer, ids);
            if (getsCause)
            {
                timer.Cause = timer.KeepsCause && TimerRows.Find(write.Tables, write.Entity, timer.Name) is { } former
                    ? EffectIds.CauseOf(write.Entity, former)
                    : ids!.Next(EffectIds.LabelOfTimer(timer.Name), timer.Cause);
                timer.KeepsCause = false;
                timer.FirstDue = timer.PeriodMs > 0 ? timer.Due : 0;
            }

            TimerRows.Replace(write.Tables, write.Entity, timer, write.Context.Time);
        }
    }

    public override void Count(EntityTables counts, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int change)
    {
        TypeRow type = counts.ChangeType(EntityKeys.EntityOf(key));
        type.Timers += change;
        type.FiredTimers += TimerRow.Parser.ParseFrom(value).IsFired ? change : 0;
    }

    public override void ClearCounts(EntityTables tables)
    {
        foreach (TypeRow type in tables.ChangeCatalog().Rows)
        {
            type.Timers = 0;
            type.FiredTimers = 0;
        }
    }

    public override void AddCounts(EntityTables tables, EntityTables counts)
    {
        foreach (TypeRow type in counts.Catalog.Rows)
        {
            TypeRow own = tables.ChangeType(type);
            own.Timers += type.Timers;
            own.FiredTimers += type.FiredTimers;
        }
    }

    public override ulong NextDue(EntityTables tables) =>
        tables.TimerCancellations.IsEmpty && tables.ArrivingTimers.IsEmpty ? tables.DueTimers.Earliest : AtOnce;

    public override void Step(EntityTables tables, in ApplyContext context)
    {
        if (context.MachineVersion >= EntityVersions.Release04)
        {
            TimerCancellations.Step(tables);
            ArrivingTimers.Step(tables, context);
            TimerFirings.FireDue(tables, context, DuePerStep);
        }
    }
}
