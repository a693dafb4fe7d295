namespace ActorPhysics.Actors.Ports;

/// <summary>
/// What this process knows of its attempts at one call, so that a refusal of the last one is not taken for a refusal of all. Thread-safe, because an
/// attempt that has timed out may still run. See docs/design/outbox.md.
/// </summary>
internal sealed class AttemptHistory
{
    private int _unsettled;
    private volatile bool _wasAccepted;
    private volatile bool _hasChangedEntities;

    /// <summary>Whether the other system has said that it carried out an attempt.</summary>
    public bool WasAccepted => _wasAccepted;

    /// <summary>Whether a function may have changed an entity in an attempt.</summary>
    public bool HasChangedEntities => _hasChangedEntities;

    /// <summary>Whether an attempt has begun and was not settled.</summary>
    public bool HasUnsettled => Volatile.Read(ref _unsettled) > 0;

    public void Begin() => Interlocked.Increment(ref _unsettled);

    /// <summary>The attempt has ended, and is no reason to doubt a later refusal.</summary>
    public void Settle() => Interlocked.Decrement(ref _unsettled);

    public void NoteAccepted() => _wasAccepted = true;

    public void NoteChangedEntities() => _hasChangedEntities = true;
}
