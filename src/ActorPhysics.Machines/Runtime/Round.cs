using System.Diagnostics.CodeAnalysis;

namespace ActorPhysics.Machines.Runtime;

/// <summary>A thread, or a pool of them, that sleeps while it has no work.</summary>
[Experimental("APINTERNAL")]
public interface ISleeper
{
    /// <summary>Does nothing unless work waits for a sleeping thread. Callable from any thread, and must not throw.</summary>
    void Wake();
}

/// <summary>
/// Collects the threads to which one thread gives work, and wakes them when that thread has done all that was ready. A thread that is woken for the
/// first item often takes the processor from its producer, and then finds only that item. See docs/design/call-path.md.
/// </summary>
[Experimental("APINTERNAL")]
public static class Round
{
    [ThreadStatic]
    private static List<ISleeper>? _sleepers;

    /// <summary>Every thread that runs a loop works in rounds.</summary>
    public static bool IsUsedOnThisThread => _sleepers is not null;

    /// <summary>From now on, this thread must call <see cref="End"/> before it sleeps.</summary>
    public static void UseOnThisThread() => _sleepers ??= [];

    /// <summary>The caller must not block for that work. If this thread works without rounds, the sleeper is woken at once.</summary>
    public static void WakeAtEnd(ISleeper sleeper)
    {
        ArgumentNullException.ThrowIfNull(sleeper);
        if (_sleepers is not { } sleepers)
        {
            sleeper.Wake();
        }
        else if (!sleepers.Contains(sleeper))
        {
            sleepers.Add(sleeper);
        }
    }

    public static void End()
    {
        if (_sleepers is { Count: > 0 } sleepers)
        {
            sleepers.ForEach(static sleeper => sleeper.Wake());
            sleepers.Clear();
        }
    }
}
