namespace ActorPhysics.Wire.Machines.Upgrade;

/// <summary>
/// While it lasts, a codec on this thread writes a value that release 0.2.0 wrote, even if it does not come back whole. A transaction's vote depends on the
/// bytes of answers and results, and must be the same when a later release replays it.
/// </summary>
internal readonly struct LossyEncodingScope : IDisposable
{
    [ThreadStatic]
    private static bool _isActive;

    private readonly bool _wasActive;

    public LossyEncodingScope(bool isActive) => (_wasActive, _isActive) = (_isActive, isActive);

    public static bool IsActive => _isActive;

    public void Dispose() => _isActive = _wasActive;
}
