namespace ActorPhysics.Protocol.Outbox;

/// <summary>
/// An import that pauses the timers leaves a mark among a group's <see cref="PausedQueues.Exceptions"/>, which names no real queue. That tells
/// its pause from an operator's, also after the import was killed. See docs/design/repair.md.
/// </summary>
internal static class ImportMarks
{
    public const string Prefix = "$import-";

    public static bool IsOne(string queue) => queue.StartsWith(Prefix, StringComparison.Ordinal);

    public static IEnumerable<string> In(PausedQueues paused) => paused.Exceptions.Where(IsOne);

    public static SetPaused Add(string mark, PausedQueues paused) => new(mark, IsPaused: !paused.ByDefault);

    public static SetPaused Remove(string mark, PausedQueues paused) => new(mark, IsPaused: paused.ByDefault);
}
