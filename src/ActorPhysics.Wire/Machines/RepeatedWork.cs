using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Wire.Machines;

/// <summary>
/// The fields by which work keeps its ids when it is done again. They need <see cref="EntityRequests.KeptStateVersion"/>.
/// </summary>
internal static class RepeatedWork
{
    public static bool IsIn(Outcome outcome) => outcome.PutBack is { Awaited.Count: > 0 }
        || (outcome.Timers.Count > 0 && outcome.Timers.Any(static timer => timer.KeepsCause || !timer.Cause.IsEmpty))
        || (outcome.Sends.Count > 0 && outcome.Sends.Any(IsIn));

    /// <summary>Whether it has work whose id is in doubt, which needs <see cref="EntityRequests.LongCallsVersion"/>.</summary>
    public static bool HasDoubt(Outcome outcome) =>
        (outcome.Timers.Count > 0 && outcome.Timers.Any(static timer => timer.HeadStartMs != 0))
        || (outcome.Sends.Count > 0 && outcome.Sends.Any(HasDoubt));

    /// <summary>Whether it needs <see cref="EntityRequests.FirstRunsVersion"/>.</summary>
    public static bool HasFirstRun(EntityRequest command)
    {
        for (int i = 0; i < command.Commit?.Outcomes.Count; i++)
        {
            if (HasFirstRun(command.Commit.Outcomes[i]))
            {
                return true;
            }
        }

        return command.Close?.FirstRun is not null || HasFirstRun(command.PutBackPage?.Timers) || HasFirstRun(command.PutBackPage?.StagedTimers);
    }

    /// <summary>Whether it needs <see cref="EntityRequests.SkippedPeriodsVersion"/>.</summary>
    public static bool HasSkippedPeriods(EntityRequest command)
    {
        for (int i = 0; i < command.Commit?.Outcomes.Count; i++)
        {
            Outcome outcome = command.Commit.Outcomes[i];
            if (outcome is { MadeUpThrough: not 0 } or { AddsSkipped: true } or { Steering: Steering.Confirm }
                || outcome.PutBack is { KeepsTimersSince: not 0 } || HasSkippedPeriods(outcome.PutBack?.Timers))
            {
                return true;
            }
        }

        return HasSkippedPeriods(command.PutBackPage?.Timers) || HasSkippedPeriods(command.PutBackPage?.StagedTimers);
    }

    /// <summary>Whether it has messages sent or handled again, which needs <see cref="EntityRequests.KeptLettersVersion"/>.</summary>
    public static bool RepeatsMessages(EntityRequest command)
    {
        for (int i = 0; i < command.Commit?.Outcomes.Count; i++)
        {
            if (command.Commit.Outcomes[i] is { HasStateClock: true } or { PutBack.Sent.Count: > 0 })
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Whether it needs <see cref="EntityRequests.KeptRepeatsVersion"/>.</summary>
    public static bool IsOfImport(EntityRequest command)
    {
        for (int i = 0; i < command.Commit?.Outcomes.Count; i++)
        {
            Outcome outcome = command.Commit.Outcomes[i];
            if (outcome is { ImportedAsOf: not 0 } or { Resends: not null } || (outcome.PutBack is { } back && IsOfImport(back)))
            {
                return true;
            }
        }

        return command.Resend is not null;
    }

    /// <summary>The origin of a message as a shard of any version takes it.</summary>
    public static Origin? WithoutFirstRun(Origin? origin) => origin?.FirstRun is null ? origin : new Origin(origin) { FirstRun = null };

    /// <summary>Leaves a handler's work with the ids that an earlier version gives it.</summary>
    public static void RemoveFrom(Outcome outcome)
    {
        foreach (TimerRow timer in outcome.Timers)
        {
            timer.Cause = ByteString.Empty;
            timer.KeepsCause = false;
        }

        foreach (Send send in outcome.Sends.SelectMany(static send => send.Questions.Append(send)))
        {
            send.Cause = ByteString.Empty;
            send.Firing = null;
            send.Subject = "";
        }
    }

    private static bool IsOfImport(PutBack back) =>
        back.ForgetsSince != 0 || back.HasIsOfThisCluster || back.Sent.Any(static work => work.Send.WantsAnswer)
        || back.Awaited.Concat(back.Sent).Any(static work => work is { Parts.Count: > 0 } or { ClosedReceipts: not 0 } or { HasDeadReason: true });

    private static bool HasFirstRun(Outcome outcome) =>
        outcome.Origin?.FirstRun is not null || HasFirstRun(outcome.Timers) || HasFirstRun(outcome.PutBack?.Timers)
        || outcome.PutBack?.Awaited.Any(static work => work.FirstRun is not null) == true;

    private static bool HasFirstRun(IList<TimerRow>? timers) => timers is { Count: > 0 } && timers.Any(static timer => timer.FirstRun is not null);

    private static bool HasSkippedPeriods(IList<TimerRow>? timers) => timers?.Any(static timer => timer.Skipped is not null) == true;

    private static bool HasDoubt(Send send) => send.HeadStartMs != 0 || (send.Questions.Count > 0 && send.Questions.Any(HasDoubt));

    private static bool IsIn(Send send) =>
        send is not { Cause.IsEmpty: true, Firing: null, Subject: "" } || (send.Questions.Count > 0 && send.Questions.Any(IsIn));
}
