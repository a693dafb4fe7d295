using ActorPhysics.Core.Time;

namespace ActorPhysics.Client.Overload;

/// <summary>
/// The limit of the requests to one hot entity. They take turns there, so their time follows the limit, and each answer can correct it. It is pure.
/// </summary>
internal sealed class HotEntityLimit(TimeSpan budget) : IRunningLimit
{
    private double _value = 1;
    private TimeSpan? _latest;
    private TimeSpan? _quickest;
    private MonotonicTime _queuedAt;
    private MonotonicTime _loweredAt;
    private MonotonicTime _answersSince;
    private MonotonicTime _silentFrom;
    private MonotonicTime _vainUntil;

    public TimeSpan Budget => budget;

    /// <summary>An entity that has fallen silent is in a failover, and gets time to catch up afterwards.</summary>
    public bool IsProven => _queuedAt < _vainUntil || (_queuedAt < _silentFrom && _queuedAt - _answersSince > budget * 2);

    public TimeSpan LongestHold => budget + ((_latest ?? budget) * 3);

    public void OnArrival()
    {
    }

    public bool TryBegin(Ticket ticket, int running, MonotonicTime now) => running + 1 <= _value;

    public void OnQueue(MonotonicTime since, MonotonicTime now, bool isShedding) => _queuedAt = now;

    public void OnWaitedInVain(MonotonicTime now) => _vainUntil = now + (budget * 4);

    public void OnEnded(MonotonicTime began, TimeSpan took, bool isAnswered, MonotonicTime now, bool isShedding)
    {
        _answersSince = now < _silentFrom ? _answersSince : now;
        _silentFrom = now + (budget * 2);
        _latest = took;
        _quickest = _quickest < took ? _quickest : took;

        // A commit takes its time however few calls share it.
        TimeSpan allowed = (budget / 2) + (_quickest < budget / 2 ? _quickest.Value : budget / 2);
        if (took <= allowed)
        {
            _value += _queuedAt >= began ? 1 - (took / allowed) : 0;
        }
        else if (began >= _loweredAt)
        {
            _value = Math.Max(1, _value * Math.Clamp(allowed / took, 0.5, 0.9));
            _loweredAt = now;
        }
    }
}
