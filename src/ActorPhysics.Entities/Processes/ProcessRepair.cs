using System.Globalization;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Processes;

/// <summary>Keeps a process going whose state an operator has set.</summary>
internal static class ProcessRepair
{
    /// <summary>Returns the timers that the new state needs.</summary>
    /// <exception cref="RefusedException">The process would never move, or would not be in the step that it names.</exception>
    public static List<TimerRow> TimersFor(EntityType type, string id, ByteString before, ByteString after)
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

        List<TimerRow> timers = [];
        if (Array.Exists(waits, wait => wait.Kind == StoredWait.Condition))
        {
            timers.Add(TimerOf(StepRunner.CheckTimer, endsDelay: false, state.StepSince));
        }

        if (!keepsWait && Array.Find(waits, wait => wait.Kind == StoredWait.Delay) is { } delay)
        {
            var time = TimeSpan.Parse(delay.Subject, CultureInfo.InvariantCulture);
            timers.Add(TimerOf(StepRunner.DelayTimer, endsDelay: true, state.StepSince + time));
        }

        return timers;

        TimerRow TimerOf(string name, bool endsDelay, DateTimeOffset? due) => new()
        {
            Name = name,
            Message = type.HandlerNamed(StepDue.MessageName).Encode(new StepDue(endsDelay)),
            Due = (ulong)Math.Max(1, due?.ToUnixTimeMilliseconds() ?? 0),
        };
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
