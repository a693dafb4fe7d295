using ActorPhysics.Core.Time;

namespace ActorPhysics.Nodes.Capacity;

/// <summary>
/// Gives the jobs of all groups that a node leads, such as building an index, one share of the time. A share for each
/// would add up to all of it. All loops may use it without a lock, since a lost update only shortens one rest.
/// </summary>
internal sealed class JobPace(ClientPressure pressure)
{
    private MonotonicTime _restsUntil;

    /// <summary>Returns when the job may take its next step. Its rest begins after those of the other jobs.</summary>
    /// <param name="worked">For how long the step has occupied loops.</param>
    public MonotonicTime EndStep(TimeSpan worked, MonotonicTime now)
    {
        TimeSpan rest = pressure.At(now).RestAfterRewrite(worked);
        if (rest == TimeSpan.Zero)
        {
            return now;
        }

        _restsUntil = now + BackgroundShares.Bounded(_restsUntil.Since(now) + rest);
        return _restsUntil;
    }
}
