namespace ActorPhysics.Client.Overload;

/// <summary>Measures for how long an asynchronous flow, such as an HTTP request, has had a call to the cluster under way. Thread-safe.</summary>
internal sealed class CallWatch(TimeProvider clock)
{
    private static readonly AsyncLocal<CallWatch?> Flowing = new();

    private readonly Lock _gate = new();
    private int _open;
    private long _openSince;
    private TimeSpan? _waited;

    public static CallWatch? Current
    {
        get => Flowing.Value;
        set => Flowing.Value = value;
    }

    /// <summary>The key of an entity at which one of its calls has met a crowd; empty if none has.</summary>
    public string CrowdedKey { get; set; } = "";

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

    public void BeginCall()
    {
        lock (_gate)
        {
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
