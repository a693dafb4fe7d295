namespace ActorPhysics.Client.Overload;

/// <summary>Measures for how long an asynchronous flow, such as an HTTP request, has had a call to the cluster under way. Thread-safe.</summary>
internal sealed class CallWatch(TimeProvider clock)
{
    private static readonly AsyncLocal<CallWatch?> Flowing = new();

    private readonly Lock _gate = new();
    private int _open;
    private long _openSince;
    private TimeSpan? _waited;
    private Action<string>? _listener;

    public static CallWatch? Current
    {
        get => Flowing.Value;
        set => Flowing.Value = value;
    }

    /// <summary>The key of an entity in whose lane one of its transactions has waited; empty if none has.</summary>
    public string LaneKey { get; set; } = "";

    /// <summary>Whether it has searched or listed entities.</summary>
    public bool HasQueried { get; set; }

    /// <summary>Whether it has asked for more than reads.</summary>
    public bool HasCommanded { get; set; }

    /// <summary>Null if the flow has made no call.</summary>
    public TimeSpan? Waited
    {
        get
        {
            lock (_gate)
            {
                return _open > 0 ? _waited.GetValueOrDefault() + clock.GetElapsedTime(_openSince) : _waited;
            }
        }
    }

    /// <param name="listener">Gets an empty text at the first call, and the key of each entity whose calls pile up. Null ends that.</param>
    public void Listen(Action<string>? listener)
    {
        lock (_gate)
        {
            _listener = listener;
        }
    }

    public void OnCrowd(string key)
    {
        lock (_gate)
        {
            _listener?.Invoke(key);
        }
    }

    public void BeginCall()
    {
        lock (_gate)
        {
            if (_open == 0 && _waited is null)
            {
                _listener?.Invoke("");
            }

            if (_open++ == 0)
            {
                _openSince = clock.GetTimestamp();
            }
        }
    }

    public void EndCall()
    {
        lock (_gate)
        {
            if (--_open == 0)
            {
                _waited = _waited.GetValueOrDefault() + clock.GetElapsedTime(_openSince);
            }
        }
    }
}
