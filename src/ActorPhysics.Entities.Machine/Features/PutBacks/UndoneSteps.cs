using ActorPhysics.Protocol.Clocks;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Machine;

/// <summary>
/// Counts how often the history that a put-back undoes has left each step of a process. Only those visits can have ended before their delay, so a
/// loop becomes new work again. Invariant: a count may be too high, but not too low. See docs/design/processes.md.
/// </summary>
internal static class UndoneSteps
{
    private const string AnyStep = "";

    // They decide replicated state, so they cannot change.
    private const int MaxReadEvents = 256;
    private const int MaxReadBytes = 1 << 20;

    /// <summary>Call while the entity still has its former state.</summary>
    /// <param name="state">The one that is put back.</param>
    public static void Note(in EntityWrite write, ReadOnlySpan<byte> state)
    {
        if (write.Context.MachineVersion < EntityRequests.UndoneStepsVersion || StepJson.CountOf(state) is not { } stepCount)
        {
            return;
        }

        // A process that has made its steps in another cluster has reached no receiver here.
        HistoryHead head = EventRows.HeadOf(write.Tables, write.Entity);
        if (head.Count == 0 && stepCount > 0)
        {
            return;
        }

        PutBackRow row = PutBacksFeature.Find(write.Tables, write.Entity) ?? new PutBackRow();
        (List<Message> events, long unread) = ReadEventsAfter(write, head, state);
        List<string> steps = [.. events.Where(IsStep).SelectMany(static each => StepJson.StepsOf(each.Json.Span))];
        bool wasPutBackSince = events.Exists(static each => each.Name == EntityRequests.PutBackEvent);
        long leastCount = wasPutBackSince ? 0 : stepCount + events.Count(IsStep);
        bool wasDeleted = StepJson.CountOf(write.Row.State.Span) is not { } presentCount || presentCount < leastCount;

        // The process has not left its last step, unless it did so before an earlier put-back.
        foreach (string step in steps.SkipLast(wasDeleted || unread > 0 || row.Count > 0 ? 0 : 1))
        {
            Add(row, step, visits: 1);
        }

        // The run that deletes a process records none of its steps.
        Add(row, AnyStep, unread + (wasDeleted || unread > 0 ? StepsFeature.MaxStepsInRow : 0));
        PutBacksFeature.Save(write.Tables, write.Entity, row);
    }

    /// <summary>Whether an undone history may have ended the wait that the process has just begun before its delay. It uses up that visit.</summary>
    public static bool TryTakeVisit(in EntityWrite write)
    {
        if (PutBacksFeature.Find(write.Tables, write.Entity) is not { UndoneSteps.Count: > 0 } row || !StepJson.DelayHasRival(write.Row.State.Span))
        {
            return false;
        }

        if ((Find(row, StepJson.StepOf(write.Row.State.Span)) ?? Find(row, AnyStep)) is not { } undone)
        {
            return false;
        }

        if (--undone.Visits == 0)
        {
            row.UndoneSteps.Remove(undone);
        }

        PutBacksFeature.Save(write.Tables, write.Entity, row);
        return true;
    }

    /// <summary>The first events since the state's step began, and how many more there may be. Erased ones count as unread.</summary>
    private static (List<Message> Events, long Unread) ReadEventsAfter(in EntityWrite write, HistoryHead head, ReadOnlySpan<byte> state)
    {
        ulong since = StepJson.TimeOf(state, "stepSince"u8);
        string? ownStep = StepJson.StepOf(state);
        long first = EventRows.FindFirstSince(write.Tables, write.Entity, since - Math.Min(since, ClockSkew.MaxMs));
        long erased = first == head.ErasedThrough + 1 ? head.ErasedThrough : 0;
        long next = first;
        List<Message> events = [];
        for (int bytes = 0; next <= head.Count && next < first + MaxReadEvents && bytes < MaxReadBytes; next++)
        {
            EventRow row = EventRows.Read(write.Tables, write.Entity, next);
            bytes += row.Event.Json.Length;
            events.Add(row.Event);

            // The state has the time of its handler, and its event that of the log.
            if (row.Time <= since + ClockSkew.MaxMs && IsStep(row.Event) && StepJson.StepOf(row.Event.Json.Span) == ownStep)
            {
                events.Clear();
                ownStep = null;
            }
        }

        return (events, erased + head.Count + 1 - next);
    }

    private static bool IsStep(Message happened) => happened.Name == StepsFeature.EnteredEvent;

    private static UndoneStep? Find(PutBackRow row, string step) => row.UndoneSteps.FirstOrDefault(each => each.Step == step);

    private static void Add(PutBackRow row, string step, long visits)
    {
        if (Find(row, step) is { } known)
        {
            known.Visits += visits;
        }
        else if (visits > 0)
        {
            row.UndoneSteps.Add(new UndoneStep { Step = step, Visits = visits });
        }
    }
}
