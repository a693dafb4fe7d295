using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Actors.StateMachines.BuiltIn;

/// <summary>
/// A value with its last write. Invariant: the bytes never change, because captures share them. Until somebody needs them they may be in the snapshot that the state came from
/// (<see cref="KvPageReader"/>).
/// </summary>
internal struct KvValue
{
    private readonly LogIndex _index;
    private readonly EntryOrdinal _ordinal;

    private object? _held;

    public KvValue(byte[] bytes, ValueVersion version) => (_held, _index, _ordinal) = (bytes, version.Index, version.Ordinal);

    public KvValue(KvPage page, int placeInPage, ValueVersion version) => (_held, PlaceInPage, _index, _ordinal) = (page, placeInPage, version.Index, version.Ordinal);

    public readonly ValueVersion Version => new(_index, _ordinal);

    /// <summary>The bytes, or the page that has them. To be read once: it may change from the one to the other.</summary>
    public readonly object? Held => Volatile.Read(in _held);

    /// <summary>Where in the page the entry begins.</summary>
    public int PlaceInPage { get; }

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
