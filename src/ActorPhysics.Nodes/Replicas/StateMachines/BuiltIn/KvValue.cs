using System.Runtime.CompilerServices;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Nodes.Replicas.StateMachines.BuiltIn;

/// <summary>
/// A value with its last write. Invariant: bytes that a capture or a fork may share never change. Until somebody needs them they may be in the snapshot that the state came from
/// (<see cref="KvPageReader"/>).
/// </summary>
internal struct KvValue
{
    private readonly LogIndex _index;
    private readonly EntryOrdinal _ordinal;

    private object? _held;

    // The place in the page, or the negated generation. One field for both keeps a value at 24 bytes.
    private readonly int _placeOrGeneration;

    /// <param name="generation">Of the map that alone has the bytes; 0 if they may be shared.</param>
    public KvValue(byte[] bytes, ValueVersion version, int generation = 0) => (_held, _placeOrGeneration, _index, _ordinal) = (bytes, -generation, version.Index, version.Ordinal);

    public KvValue(KvPage page, int placeInPage, ValueVersion version) => (_held, _placeOrGeneration, _index, _ordinal) = (page, placeInPage, version.Index, version.Ordinal);

    public readonly ValueVersion Version => new(_index, _ordinal);

    /// <summary>The bytes, or the page that has them. To be read once: it may change from the one to the other.</summary>
    public readonly object? Held => Volatile.Read(in _held);

    /// <summary>Where in the page the entry begins.</summary>
    public readonly int PlaceInPage => _placeOrGeneration;

    /// <summary>The bytes, if they were made in this generation of the map.</summary>
    public readonly byte[]? UnsharedBytes(int generation) => generation > 0 && _placeOrGeneration == -generation ? Unsafe.As<byte[]>(_held) : null;

    /// <summary>The same value, which no map may overwrite.</summary>
    public readonly KvValue AsShared() => _placeOrGeneration < 0 ? new KvValue((byte[])_held!, Version) : this;

    /// <summary>What the entry takes in a snapshot.</summary>
    public readonly int EntryBytes(int keyBytes)
    {
        object? held = Held;
        return held is KvPage page ? page.EntryBytesAt(PlaceInPage) : KvEntryHead.SizeBytes + keyBytes + ((byte[])held!).Length;
    }

    /// <summary>Has the bytes at hand from now on. Others may read the same value meanwhile: they see it with the page or with the bytes.</summary>
    public void Load(KvPageReader reader)
    {
        if (_held is KvPage)
        {
            Volatile.Write(ref _held, reader.BytesOf(this).ToArray());
        }
    }
}
