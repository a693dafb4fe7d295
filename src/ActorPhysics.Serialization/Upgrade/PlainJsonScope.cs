namespace ActorPhysics.Serialization.Upgrade;

/// <summary>While it lasts, this thread writes plain, unchecked JSON, as release 0.1.0 did.</summary>
public readonly struct PlainJsonScope : IDisposable
{
    [ThreadStatic]
    private static bool _isActive;

    private readonly bool _wasActive;

    public PlainJsonScope(bool isActive) => (_wasActive, _isActive) = (_isActive, isActive);

    internal static bool IsActive => _isActive;

    public void Dispose() => _isActive = _wasActive;
}
