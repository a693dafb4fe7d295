namespace ActorPhysics.Wire.Dialing;

/// <summary>Exponential backoff with jitter, so that peers that failed together do not retry together.</summary>
/// <param name="random">Returns a number from 0 to 1.</param>
internal sealed class Backoff(TimeSpan shortest, TimeSpan longest, Func<double> random)
{
    /// <summary>The pause before retry <paramref name="retry"/>, counted from 0: between half and all of the doubled pause.</summary>
    public TimeSpan Pause(int retry) => Jitter(Math.Min(longest.Ticks, Math.ScaleB(shortest.Ticks, retry)));

    /// <summary>As <see cref="Pause(int)"/>, but no shorter than a node advised.</summary>
    public TimeSpan Pause(int retry, TimeSpan advised) => Pause(retry) is var pause && advised > pause ? Stretch(advised) : pause;

    /// <summary>The pause between polls for the end of an election or handoff: an eighth of the time waited so far, within the bounds.</summary>
    public TimeSpan After(TimeSpan waited) => Stretch(TimeSpan.FromTicks(Math.Clamp(waited.Ticks / 8, shortest.Ticks, longest.Ticks)));

    /// <summary>The pause before a locked key is tried again: 1 to 32 ms, since most locks are held for less.</summary>
    public TimeSpan PauseOfLock(int retry) => Jitter(TimeSpan.TicksPerMillisecond << Math.Min(retry, 5));

    /// <summary>Lengthens a pause by up to half.</summary>
    public TimeSpan Stretch(TimeSpan pause) => pause * (1 + (random() / 2));

    private TimeSpan Jitter(double ticks) => TimeSpan.FromTicks((long)(ticks * (0.5 + (random() / 2))));
}
