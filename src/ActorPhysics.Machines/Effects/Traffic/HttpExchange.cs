using ActorPhysics.Wire.Outbox;

namespace ActorPhysics.Machines.Effects.Traffic;

/// <summary>What became of the copies of a request whose responses the client did not return.</summary>
internal enum HiddenSends
{
    /// <summary>There were none, or the service turned each away.</summary>
    NotCarriedOut,
    Unknown,
    Accepted,
}

/// <summary>One request to an <see cref="HttpClient"/>, with every copy of it that was sent. Thread-safe, because copies may be hedged.</summary>
internal sealed class HttpExchange(string? scheme, string? path)
{
    private readonly Lock _lock = new();
    private readonly List<int> _statuses = [];
    private readonly StrayTraffic _strayAtStart = StrayTraffic.SoFar;
    private StrayTraffic? _strayMeanwhile;
    private int _sends;
    private int _proxyConnections;
    private bool _wasRepeated;
    private bool _hasReachedPool;
    private int? _returnedStatus;

    public string? Path => path;

    /// <summary>Identifies the request across attempts, whose queries may differ by a time or a signature.</summary>
    public string Resource => path?.Split('?')[0] ?? "";

    /// <summary>A worker that was started for this request may stay in its flow, and send later requests from there.</summary>
    public bool HasReturned
    {
        get
        {
            lock (_lock)
            {
                return _strayMeanwhile is not null;
            }
        }
    }

    public bool WasSent => Volatile.Read(ref _sends) > 0;

    /// <summary>A 402 comes from behind the service's lookup of the key, so it speaks for the copies of unknown outcome too.</summary>
    public bool IsMisleadingAfter(HiddenSends earlier) => (earlier, _returnedStatus)
        is (HiddenSends.Accepted, >= 400 and < 500) or (HiddenSends.Unknown, >= 400 and < 500 and not 402);

    /// <summary>The request has waited for a connection within its own flow, with or without success.</summary>
    public void OnLeftQueue()
    {
        lock (_lock)
        {
            _hasReachedPool = true;
        }
    }

    public void OnSent()
    {
        lock (_lock)
        {
            _sends++;
        }
    }

    public void OnAnswered(int status)
    {
        lock (_lock)
        {
            _statuses.Add(status);
        }
    }

    /// <summary>A resilience handler is about to send another copy.</summary>
    public void OnRepeated()
    {
        lock (_lock)
        {
            _wasRepeated = true;
        }
    }

    /// <param name="status">Null if the client threw.</param>
    public void OnReturned(int? status)
    {
        lock (_lock)
        {
            _returnedStatus = status;
            _strayMeanwhile = StrayTraffic.SoFar.Since(_strayAtStart);
        }
    }

    /// <summary>A proxy's tunnel shows as a plain connection, a request that gets 200, and a secure connection. That request is not ours.</summary>
    public void OnConnected(string? connectionScheme)
    {
        lock (_lock)
        {
            if (connectionScheme == Uri.UriSchemeHttp)
            {
                _proxyConnections += scheme == Uri.UriSchemeHttp ? 0 : 1;
            }
            else if (_proxyConnections > 0 && _statuses.Remove(200))
            {
                _proxyConnections--;
                _sends--;
            }
        }
    }

    public HiddenSends FindHiddenSends()
    {
        lock (_lock)
        {
            if (_sends == 0)
            {
                // A response without a connection comes from another primary handler, such as a test's, whose sends cannot be seen.
                bool mayHaveCopies = (_wasRepeated && _returnedStatus is not null) || MayHaveStrayCopies();
                return mayHaveCopies ? HiddenSends.Unknown : HiddenSends.NotCarriedOut;
            }

            List<int> hidden = HiddenStatuses();
            if (hidden.Exists(HttpAnswers.Accepts))
            {
                return HiddenSends.Accepted;
            }

            return _sends == _statuses.Count && hidden.TrueForAll(IsNotCarriedOut) ? HiddenSends.NotCarriedOut : HiddenSends.Unknown;
        }
    }

    /// <summary>What a later attempt must make of all copies, the one whose response the client returned among them.</summary>
    public HiddenSends FindAllSends()
    {
        lock (_lock)
        {
            HiddenSends hidden = FindHiddenSends();
            if (hidden == HiddenSends.Accepted || (_returnedStatus is { } status && HttpAnswers.Accepts(status)))
            {
                return HiddenSends.Accepted;
            }

            return _returnedStatus is { } returned && !IsNotCarriedOut(returned) ? HiddenSends.Unknown : hidden;
        }
    }

    private static bool IsNotCarriedOut(int status) =>
        status is 301 or 307 or 308 || HttpAnswers.TurnsAway(status) || (!EffectStatus.IsRetryable(status) && status != 410);

    /// <summary>A rejection accounts for one send. An exception accounts for none.</summary>
    private bool MayHaveStrayCopies() =>
        !_hasReachedPool && (_returnedStatus, _strayMeanwhile) is (null, { Sends: > 0 }) or (not null, { Sends: > 1, Rejections: > 0 });

    private List<int> HiddenStatuses()
    {
        List<int> hidden = [.. _statuses];
        if (_returnedStatus is not { } returned || hidden.Remove(returned))
        {
            return hidden;
        }

        // A handler may translate the service's last answer into another status. It cannot know more than a server error says.
        return hidden is [.., < 500] ? hidden[..^1] : hidden;
    }
}
