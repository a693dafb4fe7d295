namespace ActorPhysics.Client.Overload;

/// <summary>Tells whether an asynchronous flow, such as an HTTP request, uses the cluster. Thread-safe.</summary>
internal sealed class CallWatch
{
    private static readonly AsyncLocal<CallWatch?> Flowing = new();

    private int _open;
    private bool _hasBegun;
    private Action? _onFirstCall;
    private volatile bool _keepsOthersWaiting;

    public static CallWatch? Current
    {
        get => Flowing.Value;
        set => Flowing.Value = value;
    }

    public Action? OnFirstCall
    {
        init => _onFirstCall = value;
    }

    /// <summary>Whether other requests wait for a turn, so that long work should go in short slices.</summary>
    public bool KeepsOthersWaiting
    {
        get => _keepsOthersWaiting;
        set => _keepsOthersWaiting = value;
    }

    /// <summary>For work that loads the cluster's machines between its calls too, as a query does.</summary>
    public static async Task<T> CountAsCallAsync<T>(Func<Task<T>> work)
    {
        CallWatch? watch = Current;
        watch?.BeginCall();
        try
        {
            return await work().ConfigureAwait(false);
        }
        finally
        {
            watch?.EndCall();
        }
    }

    /// <summary>Whether a call has been under way since the last time that this was asked.</summary>
    public bool TakeActivity() => Interlocked.Exchange(ref _hasBegun, false) || Volatile.Read(ref _open) > 0;

    public void BeginCall()
    {
        Interlocked.Increment(ref _open);
        Volatile.Write(ref _hasBegun, true);
        Interlocked.Exchange(ref _onFirstCall, null)?.Invoke();
    }

    public void EndCall() => Interlocked.Decrement(ref _open);
}
