using System.Globalization;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Processes;

/// <summary>Keeps a process going whose state an operator has set.</summary>
internal static class ProcessRepair
{
    private const string Remedy = "To take it back, import its line from 'entities export --backup'.";

    /// <summary>Returns the timers that an edited state needs.</summary>
    /// <param name="hasHistory">Whether the entity has a state or receipts here.</param>
    /// <exception cref="RefusedException">It would never move, or would repeat a step without a release.</exception>
    public static TimerRow[] TimersAfterEdit(
        EntityType type, string id, ByteString before, ByteString after, bool hasHistory, DateTimeOffset now)
    {
        var state = (ProcessState)type.Read(id, after);
        ProcessState? former = TryRead(type, id, before);
        StoredWait[] waits = StoredWait.AllOf(state);
        bool keepsWait = (former?.GetWaits(), former?.StepSince, former?.StepCount)
            == (state.GetWaits(), state.StepSince, state.StepCount);
        RequireStep(keepsWait ? (former!.Step, former.HasEnded) == (state.Step, state.HasEnded) : IsWhole(state));

        TimerRow[] check = Array.Exists(waits, wait => wait.Kind == StoredWait.Condition)
            ? [new TimerRow(TimerOf(StepRunner.CheckTimer, endsDelay: false, now)) { KeepsCause = true }]
            : [];
        if (keepsWait || waits is [])
        {
            return check;
        }

        if (Array.Exists(waits, wait => wait.Kind == StoredWait.Answer && wait != StoredWait.Unchecked))
        {
            throw new RefusedException(
                $"In the step {state.Step} it waits for an answer, which a state alone does not bring. {Remedy}");
        }

        if (hasHistory && (former is not null || before.IsEmpty))
        {
            throw new RefusedException($"It is not in this wait of the step {state.Step} any more. {Remedy}");
        }

        if (Array.Find(waits, wait => wait.Kind == StoredWait.Delay) is not { } delay)
        {
            return check;
        }

        DateTimeOffset? due = state.StepSince + TimeSpan.Parse(delay.Subject, CultureInfo.InvariantCulture);
        return [.. check, TimerOf(StepRunner.DelayTimer, endsDelay: true, due.GetValueOrDefault())];

        TimerRow TimerOf(string name, bool endsDelay, DateTimeOffset time) => new()
        {
            Name = name,
            Message = type.HandlerNamed(StepDue.MessageName).Encode(new StepDue(endsDelay)),
            Due = (ulong)Math.Max(1, time.ToUnixTimeMilliseconds()),
        };
    }

    /// <summary>The line of a put-back brings the timers of its step along.</summary>
    /// <exception cref="RefusedException">Its step has been edited.</exception>
    public static void RequireWhole(EntityType type, string id, ByteString state) =>
        RequireStep(IsWhole((ProcessState)type.Read(id, state)));

    private static bool IsWhole(ProcessState state) => state.Step is null
        ? StoredWait.AllOf(state) is []
        : state.StepSince is not null && state.HasEnded == (StoredWait.AllOf(state) is []);

    private static void RequireStep(bool isAsStored)
    {
        if (!isAsStored)
        {
            throw new RefusedException(
                "Keep step, stepSince, stepCount, hasEnded and _stepWaits as they were stored. "
                + "Only a handler can move a process to another step.");
        }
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
