using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.OwedWork;

/// <summary>Says which outcomes wait for room. docs/design/scheduler.md shows why some work can always run.</summary>
internal static class Backpressure
{
    // About what an event, a message, a timer or a stored reply takes beside its own bytes.
    private const int RowBytes = 220;

    // Lets a small entity record its end and tell a few others.
    private const int DeletionAllowanceBytes = 2048;

    /// <summary>The first full queue that the commit adds to. A message may always send messages, or a cycle of them could wait for itself.</summary>
    public static string? FullQueueOf(Commit commit, Func<Send, bool> lacksRoom) => commit.Outcomes
        .SelectMany(outcome => outcome.Sends.Where(send => !send.HasCancel && !(send.HasEntity && IsMessage(outcome))))
        .Where(lacksRoom)
        .Select(SendLabels.QueueOf)
        .FirstOrDefault();

    /// <summary>Whether the commit answers a message with several.</summary>
    public static bool Multiplies(Commit commit) => commit.Outcomes.Any(
        static outcome => IsMessage(outcome) && outcome.Sends.Count(static send => send.HasEntity) > 1);

    /// <summary>
    /// Whether the commit feeds a storm, and must wait. Some pass all the same, by their random versions, since
    /// entities in a cycle may be waiting for each other. The fuller the queue is, the fewer do.
    /// </summary>
    /// <param name="fullness">The queue's length, in multiples of its limit.</param>
    public static bool IsStorm(EntityTables tables, ReadOnlySpan<byte> entity, Commit commit, double fullness) =>
        Multiplies(commit) && (commit.Version >> 1) % (ulong)(1 + (4 * fullness)) != 0
        && MessageSources.IsOne(tables, entity);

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
        if (outcome.Deleted || outcome.Erases)
        {
            // An entity that does not exist frees nothing, and could be deleted again and again.
            return BytesAddedBy(outcome, takesReceipt) > (stateBytes == 0 ? 0 : stateBytes + DeletionAllowanceBytes);
        }

        return growsState || sends > 0 || takesReceipt || outcome.Timers.Any(timer => timer.Message is not null);
    }

    private static int BytesAddedBy(Outcome deletion, bool takesReceipt) =>
        deletion.State.Length
        + deletion.Collections.Sum(edits => edits.Items.Sum(item => item.Value.IsEmpty ? 0 : RowBytes + item.CalculateSize()))
        + deletion.Events.Sum(each => RowBytes + each.CalculateSize())
        + deletion.Sends.Where(send => !send.HasCancel).Sum(send => (RowBytes * (1 + send.Questions.Count)) + send.CalculateSize())
        + deletion.Timers.Where(timer => timer.Message is not null).Sum(timer => RowBytes + timer.CalculateSize())
        + (takesReceipt && deletion.Reply.Json.Length > RowBytes ? deletion.Reply.Json.Length : 0);

    private static bool IsMessage(Outcome outcome) => outcome.Origin is { Caller: 0, Receipt.Span: [(byte)'m', ..] };
}
