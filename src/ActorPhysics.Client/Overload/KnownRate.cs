using ActorPhysics.Core.Time;

namespace ActorPhysics.Client.Overload;

/// <summary>
/// A token bucket that fills a little faster than a route has ever been answered. Beside a shard that hangs, requests pile up at their usual
/// rate, and pass it. A surge does not, so it cannot flood the cluster before the first answers show its effect.
/// </summary>
internal sealed class KnownRate(TimeSpan budget)
{
    private const double Headroom = 1.25;
    private const double HeadroomWithoutStrain = 2;
    private const int AnswersPerWindow = 16;

    private double _highest;
    private double _latest;
    private double _tokens;
    private MonotonicTime _filledAt;
    private (MonotonicTime Began, int Answers) _window;

    /// <summary>Until then the rate may double, because the bucket has held requests back and the others were as quick as ever.</summary>
    public MonotonicTime DoublesUntil { get; set; }

    public bool TryTake(MonotonicTime now)
    {
        double perSecond = _highest * (now < DoublesUntil ? HeadroomWithoutStrain : Headroom);
        _tokens = Math.Min(_tokens + (perSecond * (now - _filledAt).TotalSeconds), 1 + (perSecond * budget.TotalSeconds / 4));
        _filledAt = now;
        bool hasToken = _tokens >= 1;
        _tokens -= hasToken ? 1 : 0;
        return hasToken;
    }

    public void OnAnswer(MonotonicTime now)
    {
        if (++_window.Answers >= AnswersPerWindow && now - _window.Began >= budget)
        {
            _latest = _window.Answers / (now - _window.Began).TotalSeconds;
            _highest = Math.Max(_highest, _latest);
            _window = (now, 0);
        }
    }

    /// <summary>The cluster is at its capacity, which may be less than it once was.</summary>
    public void ForgetHighest() => _highest = _latest;
}
