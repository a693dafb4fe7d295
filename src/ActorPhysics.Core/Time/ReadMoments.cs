namespace ActorPhysics.Core.Time;

/// <summary>
/// The moments of log time at which many groups can be read as one: every tenth of a second. All groups keep the same ones, so they need to keep few
/// (docs/design/snapshot-reads.md).
/// </summary>
public static class ReadMoments
{
    public const ulong StepMs = 100;

    public static bool IsOne(LogTime time) => time.UnixMilliseconds % StepMs == 0;

    /// <summary>The last moment that is not after <paramref name="time"/>.</summary>
    public static LogTime AtOrBefore(LogTime time) => new(time.UnixMilliseconds - (time.UnixMilliseconds % StepMs));

    /// <summary>The first moment that is not before <paramref name="time"/>.</summary>
    public static LogTime AtOrAfter(LogTime time) => IsOne(time) ? time : new LogTime(AtOrBefore(time).UnixMilliseconds + StepMs);
}
