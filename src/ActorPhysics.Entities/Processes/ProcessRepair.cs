using System.Globalization;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Processes;

/// <summary>Keeps a process going whose state an operator has set.</summary>
internal static class ProcessRepair
{
    private const string Remedy = "Import its line from 'entities export --backup' with all members.";

    /// <summary>The timers or the put-back that the new state needs. One with another wait is put back, so that it gets answers again.</summary>
    /// <param name="given">What the line has beside its state; null if nothing.</param>
    /// <param name="wasPutBack">If so, even the present wait may have ended once.</param>
    /// <exception cref="RefusedException">
    /// The process would never move, would repeat a step under new idempotency keys, or would not be in the step that it names.
    /// </exception>
    public static Outcome Complete(
        EntityType type, string id, ByteString before, ByteString after, PutBack? given, DateTimeOffset now, bool wasPutBack = false)
    {
        var state = (ProcessState)type.Read(id, after);
        ProcessState? former = TryRead(type, id, before);
        StoredWait[] waits = StoredWait.AllOf(state);
        bool keepsWait = (former?.GetWaits(), former?.StepSince, former?.StepCount) == (state.GetWaits(), state.StepSince, state.StepCount);
        bool isWhole = state.Step is null ? waits is [] : state.StepSince is not null && state.HasEnded == (waits is []);
        if (keepsWait ? (former!.Step, former.HasEnded) != (state.Step, state.HasEnded) : !isWhole)
        {
            throw new RefusedException(
                "Keep step, stepSince, stepCount, hasEnded and _stepWaits as they were stored. Only a handler can move a process to another step.");
        }

        ByteString key = type.KeyOf(id);
        ByteString? cause = WaitCause.Of(state, key)?.Id;
        if (given is not null && Array.Exists(waits, StepTags.IsFanOut))
        {
            given = given.ReplacesCollections
                ? WithResumption(given, TimerOf(StepSignal.Resume, endsDelay: false, state.StepSince))
                : throw new RefusedException($"In the step {state.Step} it waits for calls or children, which its collections list. {Remedy}");
        }

        if (waits is [] || given is { ReplacesTimers: true })
        {
            return PuttingBack(given);
        }

        bool hasCondition = Array.Exists(waits, wait => wait.Kind == StoredWait.Condition);
        if (keepsWait && given is null)
        {
            // An edit repeats no earlier work, unless its timer takes the place of one that does.
            var check = new TimerRow(TimerOf(StepRunner.CheckTimer, endsDelay: false, now)) { Token = 0, HeadStartMs = 0, KeepsCause = true };
            return new Outcome { Timers = { hasCondition ? [check] : Array.Empty<TimerRow>() } };
        }

        if (given is null && Array.Exists(waits, wait => wait.Kind == StoredWait.Answer && wait != StoredWait.Unchecked))
        {
            throw new RefusedException($"In the step {state.Step} it waits for an answer, which a state alone does not bring. {Remedy}");
        }

        PutBack back = given?.Clone() ?? new PutBack();
        bool lacksDelay = !keepsWait && !back.Timers.Any(timer => timer.Name == StepRunner.DelayTimer);
        if (hasCondition)
        {
            back.Timers.Add(TimerOf(StepRunner.CheckTimer, endsDelay: false, state.StepSince));
        }

        if (lacksDelay && Array.Find(waits, wait => wait.Kind == StoredWait.Delay) is { } delay)
        {
            DateTimeOffset? due = state.StepSince + TimeSpan.Parse(delay.Subject, CultureInfo.InvariantCulture);
            if (cause is null && former?.StepCount > state.StepCount && former.StepSince >= due)
            {
                throw new RefusedException($"Its state is from release 0.5.0, and would run {delay.Then} again under new idempotency keys. {Remedy}");
            }

            back.Timers.Add(TimerOf(StepRunner.DelayTimer, endsDelay: true, due));
        }

        return PuttingBack(back);

        Outcome PuttingBack(PutBack? line) => new() { PutBack = keepsWait && !wasPutBack ? line : WithEarlyEnd(line, state) };

        TimerRow TimerOf(string name, bool endsDelay, DateTimeOffset? due) => new()
        {
            Name = name,
            Message = type.HandlerNamed(StepDue.MessageName).Encode(new StepDue(endsDelay)),
            Due = ToMilliseconds(due),
            Cause = EffectIds.Derive(cause ?? EffectIds.OfClock(1, $"{type.Name}/{id}\0{state.StepSince:O}\0{state.StepCount}"), name),
            Token = EffectIds.OwnerOf(key.Span),
            HeadStartMs = WaitCause.Of(state, key) is { IsLegacy: false } ? HeadStart.PutBackMark : 0,
        };
    }

    /// <summary>Another wait that leads to the delay's step may have run that long before the delay is due.</summary>
    private static PutBack? WithEarlyEnd(PutBack? line, ProcessState state)
    {
        StoredWait[] waits = StoredWait.AllOf(state);
        string? step = Array.Find(waits, wait => wait.Kind == StoredWait.Delay)?.Then;
        if (line is null || waits.Count(wait => wait.Then == step) < 2)
        {
            return line;
        }

        PutBack marked = line.Clone();
        foreach (TimerRow delay in marked.Timers.Where(timer => timer.Name == StepRunner.DelayTimer))
        {
            delay.FirstRun = new TimeRange { From = Math.Min(ToMilliseconds(state.StepSince), delay.FirstRun?.From ?? delay.Due) };
        }

        return marked;
    }

    private static ulong ToMilliseconds(DateTimeOffset? time) => (ulong)Math.Max(1, time?.ToUnixTimeMilliseconds() ?? 0);

    /// <summary>The timer lets the process ask again for what the line does not bring along.</summary>
    private static PutBack WithResumption(PutBack given, TimerRow timer)
    {
        timer.Message = new StepSignal(Awaited: [.. given.Awaited.Select(work => work.Send.Message.StepTag)]).ToMessage(timer.Name, context: null);
        timer.Message.Context = given.Awaited.Select(work => work.Send.Message).Concat(given.Timers.Select(each => each.Message))
            .FirstOrDefault(each => StepSignal.IsName(each.Name) || StepTags.IsCancellable(each.StepTag))?.Context;
        return new PutBack(given) { Timers = { timer } };
    }

    private static ProcessState? TryRead(EntityType type, string id, ByteString stored)
    {
        try
        {
            return stored.IsEmpty ? null : (ProcessState)type.Read(id, stored);
        }
        catch (EntityException)
        {
            return null;
        }
    }
}
