namespace ActorPhysics.Machines.Effects.Traffic;

/// <summary>
/// The HTTP requests of one attempt at a call, as they were written to connections. Handlers of an <see cref="HttpClient"/>, and .NET itself, may
/// send a request several times and show only the last response. Thread-safe. See docs/design/outbox.md.
/// </summary>
internal sealed class HttpTraffic : IDisposable
{
    private static readonly AsyncLocal<(HttpTraffic? Traffic, HttpExchange? Exchange)> Current = new();

    private readonly List<HttpExchange> _exchanges = [];
    private bool _hasEnded;

    private HttpTraffic()
    {
    }

    /// <summary>The request that the running code is sending; null if nobody watches it.</summary>
    public static HttpExchange? CurrentExchange => Current.Value.Exchange;

    private HttpExchange[] Exchanges
    {
        get
        {
            lock (_exchanges)
            {
                return [.. _exchanges];
            }
        }
    }

    /// <summary>Watches the calling async method and all that it starts. An outer watch does not see those requests.</summary>
    public static HttpTraffic Watch()
    {
        HttpTelemetryListener.EnsureStarted();
        var traffic = new HttpTraffic();
        Current.Value = (traffic, null);
        return traffic;
    }

    /// <summary>Called inside the client's own async method, so the exchange is current until that returns.</summary>
    public static void OnRequestStarted(string? scheme, string? path)
    {
        (HttpTraffic? traffic, HttpExchange? outer) = Current.Value;
        bool isForwarded = outer is { HasReturned: false } && outer.Path == path;
        if (traffic is null || isForwarded)
        {
            return;
        }

        var exchange = new HttpExchange(scheme, path);
        Current.Value = (traffic, exchange);
        lock (traffic._exchanges)
        {
            if (!traffic._hasEnded)
            {
                traffic._exchanges.Add(exchange);
            }
        }
    }

    /// <summary>
    /// For a watch around the application's own code. Notes whether that code saw a request rejected, although an earlier copy of the request
    /// may have been carried out, in this attempt or another.
    /// </summary>
    /// <param name="knowsAllAttempts">False if the history lacks attempts, such as those of an earlier leader.</param>
    public void AddTo(AttemptHistory history, bool knowsAllAttempts)
    {
        HttpExchange[] exchanges = Exchanges;
        if (exchanges.Any(exchange => exchange.IsMisleadingAfter(exchange.FindHiddenSends()) || exchange.IsMisleadingAfter(EarlierSends(exchange))))
        {
            history.NoteMisledDeliverer();
        }

        foreach (HttpExchange exchange in exchanges)
        {
            if (exchange.FindAllSends() is var sends and not HiddenSends.NotCarriedOut)
            {
                history.SentRequests.Add(exchange.Resource, wasAccepted: sends == HiddenSends.Accepted);
            }
        }

        HiddenSends EarlierSends(HttpExchange exchange) => history.SentRequests.WasAccepted(exchange.Resource) switch
        {
            true => HiddenSends.Accepted,
            null when knowsAllAttempts => HiddenSends.NotCarriedOut,
            _ => HiddenSends.Unknown,
        };
    }

    /// <summary>For a watch around a single request. Any others were made by its handlers, for example to fetch a token.</summary>
    public HiddenSends FindHiddenSends()
    {
        if (Exchanges is not [var own, .. var others])
        {
            // The application has turned .NET's event sources off.
            return HiddenSends.Unknown;
        }

        if (own.WasSent || others is [])
        {
            return own.FindHiddenSends();
        }

        // A handler has passed the request to another client, under another path.
        return others is [var only] ? only.FindHiddenSends() : HiddenSends.Unknown;
    }

    /// <summary>Background work that the attempt has started may go on making requests for good.</summary>
    public void Dispose()
    {
        lock (_exchanges)
        {
            _hasEnded = true;
        }
    }
}
