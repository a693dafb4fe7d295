using ActorPhysics.Core.Outbox;

namespace ActorPhysics.Core.Upgrade;

/// <summary>
/// What an import of release 0.6.0 has noted among a group's <see cref="PausedQueues.Exceptions"/>, under names that
/// no queue has. The marks outlast a killed import. See docs/design/rewinds.md.
/// </summary>
internal static class ImportMarks
{
    /// <summary>While the timers are paused, an entity that was put back exchanges nothing with others.</summary>
    public const string Hold = "$import";

    /// <summary>Begins the mark of an import that has paused the timers. A pause without one is an operator's.</summary>
    public const string OwnerPrefix = "$import-";

    /// <summary>What an operator leaves who pauses all queues during an import.</summary>
    public static PausedQueues AllWithHold { get; } = PausedQueues.All.With(Hold, isPaused: false);

    public static bool IsOne(string queue) => queue == Hold || IsOwner(queue);

    public static IEnumerable<string> OwnersIn(PausedQueues paused) => paused.Exceptions.Where(IsOwner);

    public static bool OwnTimers(PausedQueues paused) => paused.Contains(OwedQueues.Timers) && OwnersIn(paused).Any();

    public static bool HoldMessages(PausedQueues paused) => paused.Exceptions.Contains(Hold) && paused.Contains(OwedQueues.Timers);

    /// <summary>The command that adds or removes a mark, whether or not the group pauses its queues by default.</summary>
    public static SetPaused Set(string mark, bool isPresent, PausedQueues paused) => new(mark, IsPaused: isPresent != paused.ByDefault);

    private static bool IsOwner(string queue) => queue.StartsWith(OwnerPrefix, StringComparison.Ordinal);
}
