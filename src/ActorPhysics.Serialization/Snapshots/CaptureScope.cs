using System.Collections.Concurrent;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Json.Members;

namespace ActorPhysics.Serialization.Snapshots;

/// <summary>What the captures of one kind of machine have shown of its types. Thread-safe after the initial state.</summary>
public sealed class CapturedTypes
{
    public StrictMark Mark => StrictMark.Of(Layouts.Keys);
    internal ComparerHints Hints { get; } = new();
    internal ConcurrentDictionary<Layout, bool> Layouts { get; } = new();
}

/// <summary>
/// Connects the runtime with the static methods of <c>StateCapture</c> across the user's Capture and Restore, on one thread. Within a scope a
/// JSON capture does not refuse a value: Restore may rebuild what JSON loses, so the runtime judges the restored machine instead.
/// </summary>
public sealed class CaptureScope : IDisposable
{
    private const string Remedy = "Restore must bring back all that Capture writes. If it does, JSON loses this member. " + TypeRules.Remedy;

    [ThreadStatic]
    private static CaptureScope? _current;

    private readonly CaptureScope? _outer = _current;
    private readonly CapturedTypes _types;

    public CaptureScope(CapturedTypes types)
    {
        _types = types;
        _current = this;
    }

    internal static CaptureScope? Current => _current;

    internal ComparerHints Hints => _types.Hints;

    /// <summary>The initial state is being captured, and its comparers go into <see cref="Hints"/>.</summary>
    public bool CollectsHints { get; init; }

    /// <summary>See <see cref="JsonRules.IsPart"/>.</summary>
    public bool IsPart { get; init; }

    /// <summary>The running machine that is being captured, if the capture is written later.</summary>
    public object? Machine { get; init; }

    /// <summary>Receives the types that are captured as JSON.</summary>
    internal ConcurrentDictionary<Layout, bool>? Captured => IsPart || CollectsHints ? null : _types.Layouts;

    /// <summary>Receives what is not read of stored JSON; null if the same build wrote it.</summary>
    public UnreadMembers? Unread { get; set; }

    /// <summary>Of the values that were written as JSON.</summary>
    internal List<Fingerprint> Fingerprints { get; } = [];

    /// <summary>Each reads one of those values back and returns what it lost, or null.</summary>
    internal List<Func<CaptureScope, string?>> ReadBacks { get; } = [];

    /// <summary>Why a type or value that was captured or read cannot be stored.</summary>
    public string? Problem { get; set; }

    /// <summary>What a snapshot that was read did not contain.</summary>
    public string? Warning { get; set; }

    public bool HasJson => Fingerprints.Count > 0;
    public bool HasStack => Fingerprints.Exists(each => each.HasStack);
    public bool HasUnusualMembers => Fingerprints.Exists(each => each.MayNeedFields || each.Suspect is not null);
    public bool UsesConverters => Fingerprints[0].IsPartial;

    /// <summary>Reads back the values that were written in this scope, and returns the first loss.</summary>
    public string? ReadBackIn(CaptureScope reader) => ReadBacks.Select(readBack => readBack(reader)).FirstOrDefault(loss => loss is not null);

    /// <summary>The first member that differs in the capture of a restored machine.</summary>
    public string? LossIn(CaptureScope copy) =>
        Fingerprints.Zip(copy.Fingerprints).SelectMany(pair => pair.First.LossesIn(pair.Second, Remedy)).FirstOrDefault();

    public void Dispose() => _current = _outer;
}
