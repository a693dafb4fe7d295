using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Processes;

/// <summary>Shows each fan-out that has ended to <see cref="WaitOrder"/> as one answer.</summary>
internal static class FanOutOrder
{
    public static WaitEnds WithEndsOf(this WaitEnds ends, IList<FanOutRow> fanOuts)
    {
        if (fanOuts.Count == 0)
        {
            return ends;
        }

        WaitEnds all = ends.Clone();
        foreach (FanOutRow row in fanOuts.Reverse())
        {
            if (row.Phase == FanOutPhase.Won)
            {
                all.Answers.Insert(0, new StepAnswer { Tag = row.Tag, Time = row.EndedAt });
            }
            else if (row.Started == row.Count && QueuedAnswersOf(row, all) is [.., var last] queued && queued.Length == row.Running.Count)
            {
                last.Tag = row.Tag;
            }
        }

        return all;
    }

    /// <summary>As if the answer to an item were that of its whole fan-out.</summary>
    public static WaitEnds WithEndBy(this WaitEnds ends, ulong item)
    {
        WaitEnds all = ends.Clone();
        all.Answers.FirstOrDefault(each => each.Tag == item)?.Tag = StepTags.FanOutOf(item);
        return all;
    }

    /// <summary>Whether an answer that came before the delay's end is still queued, and would end the wait if it is a failure.</summary>
    public static bool MayHaveFailed(FanOutRow row, WaitEnds ends) =>
        row.StopsOnFailure && Array.Exists(QueuedAnswersOf(row, ends), answer => answer.Time < ends.DelayDue);

    /// <summary>The answer to a child's start is not its end.</summary>
    private static StepAnswer[] QueuedAnswersOf(FanOutRow row, WaitEnds ends) => row is { Phase: FanOutPhase.Open, HasDestination: true }
        ? [.. ends.Answers.IntersectBy(row.Running.Select(static item => item.Tag), static answer => answer.Tag)]
        : [];
}
