using ActorPhysics.Entities.Server.Machine.Limits;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Entities.Services;
using ActorPhysics.Entities.Types;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Scheduling;

/// <summary>The attempts whose end follows from the shard's own state, so that no handler runs and no other system is called.</summary>
internal static class Shortcuts
{
    /// <summary>Null if the attempt must be made.</summary>
    public static AttemptResult? Find(ShardView view, Attempt attempt, ExpiryChecks expiries)
    {
        OwedItem item = attempt.Item;

        // A paused entity must still give its places back.
        if (GateMessages.IsOne(item))
        {
            return null;
        }

        // The machine answers a question at its deadline, and it is delivered all the same.
        if (item.Deadline != 0 && item.Deadline <= view.Time.UnixMilliseconds && !Questions.IsQuestion(item))
        {
            return EndOf(attempt, Ending.Deadline);
        }

        if (SteeringFeature.IsPaused(view.Tables, attempt.Owner) || ErasedWork.AwaitsCancellation(view.Tables, attempt.Owner, item))
        {
            return AttemptResult.Postponed();
        }

        if (RewindWaits.Find(view, attempt) is { } wait)
        {
            return wait;
        }

        if (attempt.WouldBeSecond)
        {
            return AttemptResult.Lost(
                attempt, "The call gets one attempt at most, and an earlier leader may have made it.");
        }

        if (item.Call.Origin is not { } firing)
        {
            return null;
        }

        if (TimerRows.FindAwaited(view.Tables, attempt.Owner, firing) is not { } timer)
        {
            return AttemptResult.Done();
        }

        if (RewindWaits.Find(view, attempt, timer) is { } later)
        {
            return later;
        }

        return firing.Timer == HandlerContext.Expiry && !item.IsUnordered ? expiries.HoldBack(view.Tables, attempt) : null;
    }

    public static AttemptResult EndOf(Attempt attempt, Ending ending)
    {
        if (ending != Ending.Reschedule)
        {
            Settlement end = Sends.SettlementOf(attempt.Item, ending, mayHaveHappened: !attempt.IsFirst);
            if (end.Answer is { } plain && attempt.Failures is { Last.Status: not null } failures)
            {
                bool isCertain = attempt.IsOwn && failures is { IsWhole: true, WereTurnedAway: true };
                end.Answer = attempt.Fit(WithLastResponse(plain, Sends.CauseOf(ending), failures, isCertain));
            }

            return new AttemptResult(end, DeliveryOutcome.Refused);
        }

        if (!Calendar.TryFindNext(attempt.Item.Call.Schedule, attempt.Item.Call.NotBefore, out ulong due))
        {
            return AttemptResult.Dead(DeadLetters.Describe(attempt.Item, "This node does not know the timer's time zone."));
        }

        return new AttemptResult(new Settlement { NextDue = due }, DeliveryOutcome.Delivered);
    }

    private static ServiceAnswer WithLastResponse(
        ServiceAnswer plain, string ended, FailedAttempts failures, bool isCertain)
    {
        DeliveryResult result =
            isCertain ? DeliveryResult.Refused($"{ended}, and every attempt was turned away.") : DeliveryResult.InDoubt(plain.Failure);
        DeliveryResult last = failures.Last;
        ServiceAnswer answer = ServiceAnswers.Encode(result with { Status = last.Status, Answer = last.Answer, Error = last.Error });
        answer.IsCancelled = plain.IsCancelled;
        return answer;
    }
}
