using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Formats;

/// <summary>What an outcome says about owed work from <see cref="EntityVersions.Release07"/> on.</summary>
internal static class OwedMarks
{
    private const int MaxMakeUps = 64;

    public static bool AreIn(EntityRequest command)
    {
        if (command is { PutBackStep: not null } or { Commit.ExpectedPutBack: not 0 })
        {
            return true;
        }

        for (int i = 0; i < command.Commit?.Outcomes.Count; i++)
        {
            if (AreIn(command.Commit.Outcomes[i]))
            {
                return true;
            }
        }

        return false;
    }

    public static bool AreIn(Outcome outcome) =>
        outcome.Missed is not null || outcome.Replaces is not null || outcome.ChangesOthers
            || (outcome.Sends.Count > 0 && outcome.Sends.Any(HasMark));

    /// <summary>
    /// Removes what an earlier version can do without. A call with a key of its own waits for the upgrade.
    /// </summary>
    public static void RemoveFrom(Outcome outcome)
    {
        outcome.Missed = null;
        foreach (Send send in outcome.Sends.SelectMany(static send => send.Questions.Append(send)))
        {
            send.MayBeLost = false;
            send.NeedsEntity = false;
        }
    }

    public static bool IsValid(MissedPeriods missed) =>
        missed is { Count: <= uint.MaxValue, First: < EntityRequests.MaxTime, Last: < EntityRequests.MaxTime }
        and { MakeUps.Count: <= MaxMakeUps, Timer.Length: <= EntityRequests.MaxNameBytes }
        && missed.MakeUps.All(static run => run is { Due: < EntityRequests.MaxTime, Message: not null });

    private static bool HasMark(Send send) =>
        send.MayBeLost || send.NeedsEntity || send.OwnKey.Length > 0
        || (send.Questions.Count > 0 && send.Questions.Any(HasMark));
}
