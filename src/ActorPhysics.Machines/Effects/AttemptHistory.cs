using System.Diagnostics.CodeAnalysis;

namespace ActorPhysics.Machines.Effects;

/// <summary>
/// What this process knows of its attempts at one call, so that a refusal of the last one is not taken for a refusal of all. Thread-safe, because an
/// attempt that has timed out may still run. See docs/design/outbox.md.
/// </summary>
[Experimental("APINTERNAL")]
public sealed class AttemptHistory
{
    private int _unsettled;
    private volatile bool _wasAccepted;
    private volatile bool _hasChangedEntities;
    private volatile bool _hasMisledDeliverer;
    private volatile bool _hasSeveralKeys;
    private string? _firstKey;

    /// <summary>What the application's own code has sent.</summary>
    internal SentRequests SentRequests { get; } = new();

    /// <summary>Whether the other system has said that it carried out an attempt.</summary>
    public bool WasAccepted => _wasAccepted;

    /// <summary>Whether a function may have changed an entity in an attempt.</summary>
    public bool HasChangedEntities => _hasChangedEntities;

    /// <summary>Whether an attempt has begun and was not settled.</summary>
    public bool HasUnsettled => Volatile.Read(ref _unsettled) > 0;

    /// <summary>Whether the application's own code saw a request rejected that its client had already sent once, with an unknown outcome.</summary>
    public bool HasMisledDeliverer => _hasMisledDeliverer;

    /// <summary>Whether the application has given the attempts different idempotency keys, so that no response speaks for another attempt.</summary>
    public bool HasSeveralKeys => _hasSeveralKeys;

    public void Begin() => Interlocked.Increment(ref _unsettled);

    /// <summary>The attempt has ended, and is no reason to doubt a later refusal.</summary>
    public void Settle() => Interlocked.Decrement(ref _unsettled);

    public void NoteAccepted() => _wasAccepted = true;

    public void NoteChangedEntities() => _hasChangedEntities = true;

    /// <summary>A copy of the request was sent whose outcome nobody will learn.</summary>
    public void NoteUnknownSend() => Begin();

    public void NoteMisledDeliverer()
    {
        _hasMisledDeliverer = true;
        NoteUnknownSend();
    }

    public void NoteKey(string key)
    {
        if (Interlocked.CompareExchange(ref _firstKey, key, null) is { } first && first != key)
        {
            _hasSeveralKeys = true;
        }
    }
}
