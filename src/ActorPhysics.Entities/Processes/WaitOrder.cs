using System.Globalization;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Processes;

/// <summary>Which of a step's waits ended first, whatever the order in which their messages are delivered.</summary>
/// <param name="First">The delay or an answer; null if none has ended.</param>
/// <param name="MayFollowCondition">Whether the state was changed before that without a check of the conditions.</param>
internal readonly record struct WaitOrder(StoredWait? First, bool MayFollowCondition)
{
    /// <param name="ends">They may be those of the step before, if that was left in the same batch or transaction.</param>
    /// <param name="since">When the step began to wait.</param>
    /// <param name="delivered">The wait whose message is being handled, if any.</param>
    public static WaitOrder Of(StoredWait[] waits, WaitEnds ends, DateTimeOffset? since, DateTimeOffset now, StoredWait? delivered)
    {
        ulong nowMs = (ulong)Math.Max(0, now.ToUnixTimeMilliseconds());
        StepAnswer? answer = ends.Answers.FirstOrDefault(each => StoredWait.FindAnswer(waits, each.Tag) is not null);
        StoredWait? first = answer is null ? delivered : StoredWait.FindAnswer(waits, answer.Tag);
        ulong time = answer?.Time ?? nowMs;
        if (Array.Find(waits, static wait => wait.Kind == StoredWait.Delay) is { } delay && ends.HasDelayDue && ends.DelayDue <= time
            && (delay == delivered || now - since >= TimeSpan.Parse(delay.Subject, CultureInfo.InvariantCulture)))
        {
            first = delay;
            time = ends.DelayDue;
        }

        bool isCheckFirst = ends.HasCheckSetAt && (first is null || ends.CheckSetAt <= time);
        return new WaitOrder(first, isCheckFirst || waits.Contains(StoredWait.Unchecked));
    }
}
