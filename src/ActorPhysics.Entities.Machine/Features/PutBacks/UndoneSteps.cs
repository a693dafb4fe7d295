using ActorPhysics.Protocol.Clocks;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Machine;

/// <summary>
/// Counts how often the history that a put-back undoes has left each step of a process. Only those visits can have ended before their delay, so a
/// loop becomes new work again. In doubt, it counts too many. See docs/design/processes.md.
/// </summary>
internal static class UndoneSteps
{
    private const string AnyStep = "";

    // They decide replicated state, so they cannot change.
    private const int MaxReadEvents = 256;
    private const int MaxReadBytes = 1 << 20;

    public static RivalWaits Join(RivalWaits? earlier, RivalWaits later) =>
        earlier is null ? later : new RivalWaits { Steps = { earlier.Steps.Union(later.Steps) }, Passed = earlier.Passed + later.Passed };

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

        long first = EventRows.FindFirstSince(write.Tables, write.Entity, Math.Max(SinceOf(state), ClockSkew.MaxMs) - ClockSkew.MaxMs);
        (List<Message> events, long unread) = ReadEvents(write, head, first, state);
        PutBackRow row = PutBacksFeature.Find(write.Tables, write.Entity) ?? new PutBackRow();
        row.SkippedMs = 0;
        if (events.Count(static each => each.Name == EntityRequests.PutBackEvent) == row.Count)
        {
            // These events hold all that the earlier put-backs have undone since this state.
            row.UndoneSteps.Clear();
        }

        foreach (UndoneStep each in row.UndoneSteps)
        {
            each.Visits = Math.Max(0, each.Visits);
        }

        bool wasDeleted = write.Row.Version == 0 || head.DeletedAfter >= first;
        if (!wasDeleted && row.Count == 0 && StepJson.CountOf(write.Row.State.Span) is { } presentCount)
        {
            // The other unread events are the application's own.
            unread = Math.Clamp(presentCount - stepCount - events.Count(IsStep), 0, unread);
        }

        // The process has not left its last step, unless it did so before an earlier put-back.
        bool hasUnknownSteps = wasDeleted || unread > 0;
        IEnumerable<string> steps = events.Where(IsStep).SelectMany(static each => StepJson.StepsOf(each.Json.Span));
        foreach (string step in steps.SkipLast(hasUnknownSteps || row.Count > 0 ? 0 : 1))
        {
            Add(row, step, visits: 1);
        }

        // The run that deletes a process records none of its steps, and an unread event may stand for several.
        Add(row, AnyStep, hasUnknownSteps ? unread + StepsFeature.MaxStepsInRow : 0);
        Add(row, AnyStep, unread > 0 ? head.RivalWaits?.Passed ?? 0 : 0);
        PutBacksFeature.Save(write.Tables, write.Entity, row);
    }

    /// <summary>
    /// How much later the step after a wait that repeated work has just begun may first have run. An undone visit may have ended at once. The wait
    /// after the last of them makes up for their delays.
    /// </summary>
    public static ulong BeginWait(in EntityWrite write, ulong delayMs)
    {
        PutBackRow? row = PutBacksFeature.Find(write.Tables, write.Entity);
        if (row is null or { UndoneSteps.Count: 0, SkippedMs: 0 } || !StepJson.DelayHasRival(write.Row.State.Span))
        {
            return delayMs;
        }

        // No range of first runs is longer than the time itself.
        ulong totalMs = Math.Min(row.SkippedMs + delayMs, write.Context.Time.UnixMilliseconds);
        row.SkippedMs = TryRepeatVisit(write, row) ? totalMs : 0;
        PutBacksFeature.Save(write.Tables, write.Entity, row);
        return totalMs - row.SkippedMs;
    }

    /// <summary>
    /// Counts one undone visit of the present step as repeated. Any other step with such a wait may be its former name, so those visits count for
    /// both.
    /// </summary>
    private static bool TryRepeatVisit(in EntityWrite write, PutBackRow row)
    {
        string step = StepJson.StepOf(write.Row.State.Span);
        if (VisitsOf(row, step) <= 0 && VisitsOf(row, AnyStep) > 0)
        {
            Add(row, AnyStep, visits: -1);
            return true;
        }

        IEnumerable<string> others = EventRows.HeadOf(write.Tables, write.Entity).RivalWaits?.Steps.Where(other => other != step) ?? [];
        if (VisitsOf(row, step) + others.Sum(other => Math.Max(0, VisitsOf(row, other))) <= 0)
        {
            return false;
        }

        Add(row, step, visits: -1);
        return true;
    }

    /// <summary>The first events after that of the state's step, and how many more there may be. Erased ones count as unread.</summary>
    private static (List<Message> Events, long Unread) ReadEvents(in EntityWrite write, HistoryHead head, long first, ReadOnlySpan<byte> state)
    {
        ulong since = SinceOf(state);
        string? ownStep = StepJson.StepOf(state);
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

    private static ulong SinceOf(ReadOnlySpan<byte> state) => StepJson.TimeOf(state, "stepSince"u8);

    private static bool IsStep(Message happened) => happened.Name == StepsFeature.EnteredEvent;

    private static UndoneStep? Find(PutBackRow row, string step) => row.UndoneSteps.FirstOrDefault(each => each.Step == step);

    private static long VisitsOf(PutBackRow row, string step) => Find(row, step)?.Visits ?? 0;

    private static void Add(PutBackRow row, string step, long visits)
    {
        if (Find(row, step) is { } known)
        {
            known.Visits += visits;
        }
        else if (visits != 0)
        {
            row.UndoneSteps.Add(new UndoneStep { Step = step, Visits = visits });
        }
    }
}
