using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Wire.Machines;

/// <summary>What a message or call says about its dead letter. These marks need <see cref="EntityRequests.KeptLettersVersion"/>.</summary>
internal static class LetterMarks
{
    public static bool AreIn(EntityRequest command)
    {
        for (int i = 0; i < command.Commit?.Outcomes.Count; i++)
        {
            Outcome outcome = command.Commit.Outcomes[i];
            if (AreIn(outcome) || outcome.PutBack?.Awaited.Any(static work => HasMark(work.Send)) == true)
            {
                return true;
            }
        }

        return false;
    }

    public static bool AreIn(Outcome outcome) => outcome.Sends.Count > 0 && outcome.Sends.Any(HasMark);

    public static void RemoveFrom(Outcome outcome)
    {
        foreach (Send send in outcome.Sends.SelectMany(static send => send.Questions.Append(send)))
        {
            send.OutlastsErasure = false;
            send.IsIdempotent = false;
        }
    }

    private static bool HasMark(Send send) =>
        send.OutlastsErasure || send.IsIdempotent || (send.Questions.Count > 0 && send.Questions.Any(HasMark));
}
