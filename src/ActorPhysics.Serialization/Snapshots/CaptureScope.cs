using System.Collections.Concurrent;
using ActorPhysics.Wire.Machines.Json;
using ActorPhysics.Wire.Machines.Json.Members;

namespace ActorPhysics.Actors.StateMachines.Captures;

/// <summary>
/// Connects the runtime with the static methods of <see cref="StateCapture"/> across the user's Capture and Restore, on one thread. Within a scope a JSON
/// capture does not refuse a value: Restore may rebuild what JSON loses, so the runtime judges the restored machine instead.
/// </summary>
internal sealed class CaptureScope : IDisposable
{
    [ThreadStatic]
    private static CaptureScope? _current;

    private readonly CaptureScope? _outer = _current;

    public CaptureScope(ComparerHints hints)
    {
        Hints = hints;
        _current = this;
    }

    public static CaptureScope? Current => _current;

    public ComparerHints Hints { get; }

    /// <summary>The initial state is being captured, and its comparers go into <see cref="Hints"/>.</summary>
    public bool CollectsHints { get; init; }

    /// <summary>See <see cref="JsonRules.IsPart"/>.</summary>
    public bool IsPart { get; init; }

    /// <summary>The running machine that is being captured, if the capture is written later.</summary>
    public IReplicatedStateMachine? Machine { get; init; }

    /// <summary>Receives the types that are captured as JSON.</summary>
    public ConcurrentDictionary<Layout, bool>? Captured { get; init; }

    /// <summary>Receives what is not read of stored JSON; null if the same build wrote it.</summary>
    public UnreadMembers? Unread { get; set; }

    /// <summary>Of the values that were written as JSON.</summary>
    public List<Fingerprint> Fingerprints { get; } = [];

    /// <summary>Each reads one of those values back and returns what it lost, or null.</summary>
    public List<Func<CaptureScope, string?>> ReadBacks { get; } = [];

    /// <summary>Why a type or value that was captured or read cannot be stored.</summary>
    public string? Problem { get; set; }

    /// <summary>What a snapshot that was read did not contain.</summary>
    public string? Warning { get; set; }

    public void Dispose() => _current = _outer;
}
