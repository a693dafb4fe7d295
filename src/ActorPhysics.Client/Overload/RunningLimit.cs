using ActorPhysics.Core.Time;

namespace ActorPhysics.Client.Overload;

/// <summary>
/// Says how many requests of a route may run at once, so that the others wait at the edge, where they can still be refused. There is no limit until
/// requests take much longer than usual. It is pure, and judges once in a round of requests. See docs/design/overload.md.
/// </summary>
internal sealed class RunningLimit(TimeSpan budget, CostlyRoute costly)
{
    private const int None = int.MaxValue;
    private const int LowestFloor = 4;
    private const int HighestFloor = 64;
    private const int FirstOfHotEntity = 16;
    private const int RequestsPerRound = 16;
    private const int SlowRoundsUntilLimit = 2;
    private const int SteadyRoundsUntilUsual = 3;
    private const double TypicalQuantile = 0.7;

    // Times that differ by less than this factor count as alike.
    private const double Noise = 1.25;

    // The present round.
    private readonly List<TimeSpan> _times = [];
    private MonotonicTime _roundBegan;
    private int _arrivals;
    private int _unanswered;
    private TimeSpan _givenUpAfter;
    private int _begunUnderLimit;

    // The lowest typical time of a round, and the lowest time of a request, since the route last became slower for another reason than its load.
    private TimeSpan? _usual;
    private TimeSpan? _quickest;

    private TimeSpan _typical;
    private TimeSpan _slowestUnderLimit;
    private int _slowRounds;
    private (int Rounds, TimeSpan Typical) _steady;
    private MonotonicTime _changedAt;
    private MonotonicTime _queuedAt;
    private MonotonicTime _endedAt;
    private MonotonicTime _answeredInTimeAt;
    private bool _isOfHotEntity;

    public TimeSpan Budget => budget;

    public int Value { get; private set; } = None;

    /// <summary>Whether the load is known to be what slows the requests down. Nothing is refused before that.</summary>
    public bool IsProven { get; private set; }

    /// <summary>For how long a running request counts against the limit.</summary>
    public TimeSpan LongestHold => Max(budget, _typical * 3);

    private TimeSpan ShortestRound => budget / 4;

    /// <summary>So many requests would end within a round even if they ran one after another.</summary>
    private int Floor => _quickest is { } quickest ? (int)Math.Clamp(ShortestRound / quickest, LowestFloor, HighestFloor) : HighestFloor;

    /// <summary>The calls of one entity take turns, so its limit needs no proof.</summary>
    public RunningLimit ForHotEntity(MonotonicTime now) => new(budget, new CostlyRoute())
    {
        Value = FirstOfHotEntity,
        IsProven = true,
        _isOfHotEntity = true,
        _usual = _usual,
        _quickest = _quickest is { } quickest ? Max(quickest, ShortestRound / LowestFloor) : null,
        _roundBegan = now,
    };

    public void OnArrival() => _arrivals++;

    /// <summary>Requests wait because of the limit.</summary>
    public void OnQueue(MonotonicTime now) => _queuedAt = now;

    /// <summary>A request has waited beyond the budget and got no answer, so a refusal would have served its caller better.</summary>
    public void OnWaitedInVain() => IsProven = Value != None;

    public void Record(MonotonicTime began, TimeSpan took, bool isAnswered, MonotonicTime now)
    {
        _endedAt = now;
        if (isAnswered)
        {
            _times.Add(Max(took, TimeSpan.FromTicks(1)));
            _begunUnderLimit += began >= _changedAt ? 1 : 0;
            _answeredInTimeAt = took <= budget ? now : _answeredInTimeAt;
        }
        else if (took > budget)
        {
            _unanswered++;
            _givenUpAfter = took;
        }
    }

    /// <summary>An overloaded cluster still answers. Silence means a failover or a long handler, and a limit helps with neither.</summary>
    public void LiftIfSilent(MonotonicTime waitingSince, MonotonicTime now)
    {
        if (now - MonotonicTime.Max(_endedAt, waitingSince) > Max(budget, _usual.GetValueOrDefault() * 3))
        {
            _usual = IsProven ? _usual : _typical;
            Lift();
        }
    }

    /// <summary>Ends the round, if it has lasted long enough.</summary>
    public void Adjust(MonotonicTime now, bool isShedding)
    {
        TimeSpan lasted = now - _roundBegan;
        TimeSpan length = Value == None ? ShortestRound : Max(ShortestRound, _usual.GetValueOrDefault());
        if (lasted < length || _times.Count + _unanswered < (lasted < budget ? RequestsPerRound : LowestFloor))
        {
            return;
        }

        if (_unanswered > _times.Count && now - _answeredInTimeAt > budget * 2)
        {
            // Callers leave before their answers come, as after a start in the middle of a surge.
            Lower(0, now);
            _typical = _givenUpAfter;
            IsProven = true;
        }
        else if (_times.Count > 0)
        {
            Judge(lasted, now, isShedding);
        }

        _times.Clear();
        _arrivals = 0;
        _unanswered = 0;
        _begunUnderLimit = 0;
        _roundBegan = now;
    }

    private static TimeSpan Max(TimeSpan a, TimeSpan b) => a > b ? a : b;

    private void Judge(TimeSpan lasted, MonotonicTime now, bool isShedding)
    {
        _times.Sort();
        _typical = _times[(int)(_times.Count * TypicalQuantile)];
        _usual = UsualAfter(lasted);
        _quickest = _quickest < _times[0] ? _quickest : _times[0];
        double perSecond = _arrivals / lasted.TotalSeconds;
        if (_queuedAt > _roundBegan || _typical > (_usual * Noise) + ShortestRound)
        {
            costly.OnSlow(_quickest.Value, perSecond, now, until: now + (budget * 2));
        }

        bool isVictim = costly.IsAnother(_quickest.Value, perSecond, now) && _typical < budget * 3;
        if (isVictim && !isShedding)
        {
            Lift();
        }
        else if (Value == None || _begunUnderLimit >= _times.Count * TypicalQuantile)
        {
            // The times of earlier requests do not show the last change of the limit.
            Change(lasted, now, isShedding);
        }
    }

    private void Change(TimeSpan lasted, MonotonicTime now, bool isShedding)
    {
        // A route that sheds keeps the cluster's queues shorter than the other routes tolerate, so they need no limit.
        TimeSpan allowed = (_usual!.Value * Noise) + (budget / (isShedding ? 5 : 3));

        // While some requests pass without a wait, the slow ones wait for their own entity, shard or handler.
        TimeSpan allowedOfQuickest = (_quickest!.Value * Noise) + (budget / 50);
        double room = Math.Max(allowed / _typical, allowedOfQuickest / _times[0]);
        if (room >= 1)
        {
            Raise(room, now);
        }
        else if (Value != None && StaysSlowUnderLimit())
        {
            AcceptAsUsual();
        }
        else if (Value != None || ++_slowRounds >= SlowRoundsUntilLimit)
        {
            // By Little's law, so many take half the allowed time at the present rate.
            Lower(_times.Count * (allowed / lasted) / 2, now);
            _slowestUnderLimit = Max(_slowestUnderLimit, _typical);
        }
    }

    /// <summary>Long requests vary widely, and the short ones end first. So one quick round lowers their usual time only a little.</summary>
    private TimeSpan UsualAfter(TimeSpan lasted) => _usual switch
    {
        { } usual when usual <= _typical => usual,
        { } usual when !IsProven && _typical > ShortestRound => Max(_typical, usual - (lasted / 8)),
        _ => _typical,
    };

    private bool StaysSlowUnderLimit()
    {
        bool isSteady = _steady.Rounds > 0 && _typical * Noise >= _steady.Typical;
        _steady = isSteady ? (_steady.Rounds + 1, _steady.Typical) : (1, _typical);
        return _steady.Rounds >= SteadyRoundsUntilUsual;
    }

    /// <summary>Fewer requests are no quicker, so the cause is a slower handler or disk, or the load of others.</summary>
    private void AcceptAsUsual()
    {
        _usual = _typical;
        _steady = default;
        if (!IsProven)
        {
            Lift();
        }
    }

    private void Lower(double wanted, MonotonicTime now)
    {
        _changedAt = now;
        _queuedAt = Value == None ? now : _queuedAt;
        Value = Math.Max(Floor, (int)(Value == None ? wanted : Math.Clamp(wanted, Value / 2.0, Value)));
    }

    private void Raise(double room, MonotonicTime now)
    {
        _slowRounds = 0;
        _steady = default;
        if (Value == None)
        {
            return;
        }

        IsProven |= _typical * Noise < _slowestUnderLimit;
        if (_queuedAt >= _roundBegan)
        {
            // Other routes and nodes see the same room, so it takes only half.
            _changedAt = now;
            Value = (int)Math.Min((Value * Math.Min(1.5, (1 + room) / 2)) + (Floor / LowestFloor), AdmissionRule.MaxWaiting);
        }
        else if (now - _queuedAt > budget * 4)
        {
            Lift();
        }
    }

    private void Lift()
    {
        if (_isOfHotEntity)
        {
            return;
        }

        Value = None;
        IsProven = false;
        _slowRounds = 0;
        _steady = default;
        _slowestUnderLimit = TimeSpan.Zero;
    }
}
