using ActorPhysics.Core.Time;

namespace ActorPhysics.Client.Overload;

/// <summary>
/// The slow route of a service that asks the most of the cluster. A flood of costly requests slows all routes down, and the cheap ones wait for
/// that route's limit instead of setting their own.
/// </summary>
internal sealed class CostlyRoute
{
    private const int TimesCostlier = 4;

    private Report? _report;

    /// <param name="cost">The time of its quickest request.</param>
    /// <param name="perSecond">How many requests arrive.</param>
    public void OnSlow(TimeSpan cost, double perSecond, MonotonicTime now, MonotonicTime until)
    {
        TimeSpan demand = cost * perSecond;
        if (_report is not { } last || last.Until <= now || demand > (cost >= last.Cost ? last.Demand / TimesCostlier : last.Demand * TimesCostlier))
        {
            _report = new Report(cost, demand, until);
        }
    }

    /// <summary>Whether a far costlier route than this one is slow, and asks at least a quarter as much.</summary>
    public bool IsAnother(TimeSpan cost, double perSecond, MonotonicTime now) =>
        _report is { } other && now < other.Until && other.Cost >= cost * TimesCostlier && other.Demand * TimesCostlier >= cost * perSecond;

    private sealed record Report(TimeSpan Cost, TimeSpan Demand, MonotonicTime Until);
}
