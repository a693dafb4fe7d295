using ActorPhysics.Core.Time;

namespace ActorPhysics.Client.Overload;

/// <summary>
/// The limit of one route. Until its requests take much longer than usual, it only keeps their rate from leaping. It is pure, and judges once in a
/// round of requests. See docs/design/overload.md.
/// </summary>
internal sealed class RouteLimit(AllRoutes service) : IRunningLimit
{
    private const int None = int.MaxValue;
    private const int LowestFloor = 4;
    private const int HighestFloor = 64;
    private const int HighestFloorOfQueries = 16;
    private const int RequestsPerRound = 16;
    private const int SlowRoundsUntilLimit = 2;
    private const int SteadyRoundsUntilUsual = 3;
    private const double TypicalQuantile = 0.7;

    // So many requests may run whatever their rate.
    private const int FreeInRoute = 8;
    private const int FreeInService = 128;

    // Times that differ by less than this factor count as alike.
    private const double Noise = 1.25;

    private readonly KnownRate _rate = new(service.Budget);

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

    // Until then a recent answer in about the usual time shows that the cluster is not drowning.
    private MonotonicTime _keepsUpUntil;

    // Whether it is slow because of a far costlier route.
    private bool _isVictim;

    public TimeSpan Budget => service.Budget;

    public int Value { get; private set; } = None;

    public bool IsProven { get; private set; }

    /// <summary>Whether its requests search and call no handler. All their time is then work of the cluster, so a few may be too many.</summary>
    public bool OnlyQueries { get; set; }

    public TimeSpan LongestHold => OnlyQueries && !(_usual < ShortestRound) ? Budget * 4 : Max(Budget, _typical * 3);

    private TimeSpan ShortestRound => Budget / 4;

    /// <summary>So many requests would end within a round even if they ran one after another.</summary>
    private int Floor => OnlyQueries
        ? (int)Math.Clamp(ShortestRound / _quickest ?? 1, 1, HighestFloorOfQueries)
        : (int)Math.Clamp(ShortestRound / _quickest ?? HighestFloor, LowestFloor, HighestFloor);

    public void OnArrival() => _arrivals++;

    public bool TryBegin(Ticket ticket, int running, MonotonicTime now)
    {
        IsProven &= Value != None || now - _queuedAt < Budget * 4;
        bool mayBegin = Value == None ? (_rate.TryTake(now) && now < _keepsUpUntil) || AreFew(running, now) : running < Value;
        if (mayBegin)
        {
            service.OnBegun(ticket);
        }

        return mayBegin;
    }

    public void OnQueue(MonotonicTime since, MonotonicTime now, bool isShedding)
    {
        _queuedAt = now;
        if (Value != None && !isShedding)
        {
            LiftIfSilent(since, now);
        }
    }

    public void OnWaitedInVain(MonotonicTime now)
    {
        IsProven = true;
        if (OnlyQueries && Value == None)
        {
            Lower(0, now);
        }
    }

    public void OnEnded(MonotonicTime began, TimeSpan took, bool isAnswered, MonotonicTime now, bool isShedding)
    {
        Record(began, took, isAnswered, now);
        Adjust(now, isShedding);
    }

    private static TimeSpan Max(TimeSpan a, TimeSpan b) => a > b ? a : b;

    private bool AreFew(int running, MonotonicTime now) => OnlyQueries
        ? running < Math.Max(LowestFloor, Floor)
        : running < FreeInRoute || service.CountRecent(now) < (IsProven ? FreeInService / 4 : FreeInService);

    private void Record(MonotonicTime began, TimeSpan took, bool isAnswered, MonotonicTime now)
    {
        _endedAt = now;
        if (isAnswered)
        {
            _rate.OnAnswer(now);
            _times.Add(Max(took, TimeSpan.FromTicks(1)));
            _begunUnderLimit += began >= _changedAt ? 1 : 0;
            _answeredInTimeAt = took <= Budget ? now : _answeredInTimeAt;
            if (_usual is { } usual && (took <= (usual * Noise) + (Budget / 2) || _isVictim))
            {
                _keepsUpUntil = now + ShortestRound + usual;
            }
        }
        else if (took > Budget)
        {
            _unanswered++;
            _givenUpAfter = took;
        }
    }

    /// <summary>An overloaded cluster still answers. Silence means a failover or a long handler, and a limit helps with neither.</summary>
    private void LiftIfSilent(MonotonicTime waitingSince, MonotonicTime now)
    {
        if (!OnlyQueries && now - MonotonicTime.Max(_endedAt, waitingSince) > Max(Budget, _usual.GetValueOrDefault() * 3))
        {
            _usual = IsProven ? _usual : _typical;
            Lift();
        }
    }

    /// <summary>Ends the round, if it has lasted long enough.</summary>
    private void Adjust(MonotonicTime now, bool isShedding)
    {
        TimeSpan lasted = now - _roundBegan;
        TimeSpan length = Value == None ? ShortestRound : Max(ShortestRound, _usual.GetValueOrDefault());
        if (lasted < length || _times.Count + _unanswered < (lasted < Budget ? RequestsPerRound : LowestFloor))
        {
            return;
        }

        if (_unanswered > _times.Count && now - _answeredInTimeAt > Budget * 2)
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

    private void Judge(TimeSpan lasted, MonotonicTime now, bool isShedding)
    {
        _times.Sort();
        _typical = _times[(int)(_times.Count * TypicalQuantile)];
        _usual = UsualAfter(lasted);
        _quickest = _quickest < _times[0] ? _quickest : _times[0];
        bool isUnstrained = _queuedAt > _roundBegan && _typical < (_usual * Noise) + (Budget / 20) && !OnlyQueries;
        _rate.DoublesUntil = isUnstrained ? now + Budget : now;

        double perSecond = _arrivals / lasted.TotalSeconds;
        if (_queuedAt > _roundBegan || _typical > (_usual * Noise) + ShortestRound)
        {
            service.Costly.OnSlow(_quickest.Value, perSecond, now, until: now + (Budget * Math.Clamp(2 * lasted / Budget, 2, 16)));
        }

        _isVictim = service.Costly.IsAnother(_quickest.Value, perSecond, now) && _typical < Budget * 3;
        if (_isVictim && !isShedding)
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
        TimeSpan allowed = (_usual!.Value * Noise) + (Budget / (isShedding ? 5 : 3));

        // While some requests pass without a wait, the slow ones wait for their own entity, shard or handler.
        TimeSpan allowedOfQuickest = (_quickest!.Value * Noise) + (Budget / 50);
        double room = Math.Max(allowed / _typical, allowedOfQuickest / _times[0]);
        if (room >= 1)
        {
            Raise(room, now, isShedding);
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
        // In an overload, part of the time is the limit's own queue in the cluster.
        _usual = IsProven ? (_usual + _typical) / 2 : _typical;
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

    private void Raise(double room, MonotonicTime now, bool isShedding)
    {
        _slowRounds = 0;
        _steady = default;
        if (Value == None)
        {
            return;
        }

        if (isShedding)
        {
            _rate.ForgetHighest();
        }

        IsProven |= _typical * Noise < _slowestUnderLimit;
        if (_queuedAt >= _roundBegan)
        {
            // Other routes and nodes see the same room, so it takes only half.
            _changedAt = now;
            Value = (int)Math.Min((Value * Math.Min(1.5, (1 + room) / 2)) + Math.Max(1, Floor / LowestFloor), AdmissionRule.MaxWaiting);
        }
        else if (now - _queuedAt > Budget * 4)
        {
            Lift();
        }
    }

    private void Lift()
    {
        Value = None;
        IsProven = false;
        _slowRounds = 0;
        _steady = default;
        _slowestUnderLimit = TimeSpan.Zero;
    }
}
