namespace ActorPhysics.Nodes.Replicas.Stores;

/// <summary>Blocking work on a database that must come before its next write. Whoever needs it done first does it. Thread-safe.</summary>
/// <param name="earlier">Is done before this work, even if this is cancelled.</param>
internal sealed class DeferredWork(DeferredWork? earlier, Action work)
{
    private readonly Lock _gate = new();
    private volatile DeferredWork? _earlier = earlier is { IsPending: true } ? earlier : null;
    private volatile Action? _work = work;

    public bool IsPending => _work is not null || _earlier is { IsPending: true };

    public void Finish()
    {
        _earlier?.Finish();
        _earlier = null;
        lock (_gate)
        {
            _work?.Invoke();
            _work = null;
        }
    }

    /// <summary>Waits for the work if it has begun.</summary>
    public void Cancel()
    {
        lock (_gate)
        {
            _work = null;
        }
    }
}
