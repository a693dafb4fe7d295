using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Erasures;
using ActorPhysics.Entities.Server.Machine.Events;
using ActorPhysics.Entities.Server.Machine.Steps;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>
/// The undone steps whose requests have no rows, because they ran before version 17 of the machine or were erased. Only their number is known, and
/// in doubt it is too high. See docs/design/processes.md.
/// </summary>
internal static class UnrecordedHistory
{
    // They decide replicated state, so they cannot change.
    private const int MaxReadEvents = 256;
    private const int MaxReadBytes = 1 << 20;

    /// <summary>Null if there are none. Call while the entity still has its former state.</summary>
    /// <param name="left">What an earlier put-back has left.</param>
    public static UnrecordedSteps? Count(in EntityWrite write, ulong asOf, UnrecordedSteps? left)
    {
        HistoryHead head = EventRows.HeadOf(write.Tables, write.Entity);
        long next = EventRows.FindFirstSince(write.Tables, write.Entity, asOf);
        long end = head.FirstRecordedStep == 0 ? head.Count + 1 : head.FirstRecordedStep;
        long steps = 0;
        for (int events = 0, bytes = 0; next < end && events < MaxReadEvents && bytes < MaxReadBytes; events++)
        {
            Message happened = EventRows.Read(write.Tables, write.Entity, next++).Event;
            bytes += happened.Json.Length;
            steps += StepsIn(happened);
        }

        // An erasure that a restore has repeated has taken nothing that was sent in this cluster.
        bool wasErased = Tombstones.Find(write.Tables, write.Entity) is { IsRepeated: false } erasure && erasure.Time >= asOf;
        bool wasDeleted = write.Row.Version == 0 && head is { Count: > 0, FirstRecordedStep: 0, ErasedThrough: 0 };
        long unread = Math.Max(0, end - next) + (wasErased ? head.ErasedThrough : 0);
        if (unread > 0 || wasDeleted)
        {
            // An event may stand for several steps, and the run that deletes a process records none.
            steps += unread + StepItems.MaxStepsInRow;
        }

        return steps == 0 ? left : new UnrecordedSteps
        {
            Count = Math.Max(steps, left?.Count ?? 0),
            Since = Math.Min(asOf, left?.Since ?? asOf),
            IsInDoubt = left is { IsInDoubt: true },
        };
    }

    /// <summary>The ids of all further steps derive from those of the outcome, and so share their doubt. Call before its timers are set.</summary>
    public static void NoteDoubt(in EntityWrite write, Outcome outcome)
    {
        if (RepeatedWork.HasDoubt(outcome) && HasDoubtOfRelease(outcome)
            && PutBacksFeature.Find(write.Tables, write.Entity) is { UnrecordedSteps: { } steps } row)
        {
            steps.IsInDoubt = true;
            PutBacksFeature.Save(write.Tables, write.Entity, row);
        }
    }

    /// <summary>Counts the outcome's steps as repeated.</summary>
    public static void Advance(in EntityWrite write, Outcome outcome)
    {
        if (PutBacksFeature.Find(write.Tables, write.Entity) is not { UnrecordedSteps: { } steps } row)
        {
            return;
        }

        steps.Count -= outcome.Events.Sum(StepsIn);
        row.UnrecordedSteps = steps.Count > 0 ? steps : null;
        PutBacksFeature.Save(write.Tables, write.Entity, row);
    }

    private static bool HasDoubtOfRelease(Outcome outcome) =>
        outcome.Sends.Select(static send => send.HeadStartMs).Concat(outcome.Timers.Select(static timer => timer.HeadStartMs))
            .Any(static headStart => HeadStart.DoubtOf(headStart).HasFlag(KeyDoubt.Release));

    private static int StepsIn(Message happened) => happened.Name == StepItems.EnteredEvent ? StepJson.CountSteps(happened.Json.Span) : 0;
}
