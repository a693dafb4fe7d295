using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Machine;

/// <summary>Says which outcomes wait for room. docs/design/scheduler.md shows why some work can always run.</summary>
internal static class Backpressure
{
    /// <summary>The first full queue that the commit adds to. A message may always send messages, or a cycle of them could wait for itself.</summary>
    public static string? FullQueueOf(Commit commit, IReadOnlyList<string> full) => commit.Outcomes
        .SelectMany(outcome => outcome.Sends.Where(send => !send.HasCancel && !(send.HasEntity && IsMessage(outcome))))
        .Select(Sends.QueueOf)
        .FirstOrDefault(full.Contains);

    /// <summary>Whether a quota holds the outcome back. It passes a message that shortens the backlog, or that only hands itself on.</summary>
    public static bool MayGrow(Outcome outcome, int stateBytes)
    {
        int sends = outcome.Sends.Sum(send => send.HasCancel ? 0 : 1 + send.Questions.Count);
        bool growsState = (outcome.HasPatch ? StatePatch.LengthOf(outcome.Patch.Span) : outcome.State.Length) > stateBytes
            || outcome.Events.Count > 0 || outcome.Collections.Any(edits => edits.Items.Any(item => !item.Value.IsEmpty));
        if (IsMessage(outcome))
        {
            return sends > 1 || (sends == 1 && growsState);
        }

        bool takesReceipt = outcome is { Origin.Receipt.IsEmpty: false, Reply: not null };
        bool removes = outcome.Deleted || outcome.Erases;
        return !removes && (growsState || sends > 0 || takesReceipt || outcome.Timers.Any(timer => timer.Message is not null));
    }

    private static bool IsMessage(Outcome outcome) => outcome.Origin is { Caller: 0, Receipt.Span: [(byte)'m', ..] };
}
