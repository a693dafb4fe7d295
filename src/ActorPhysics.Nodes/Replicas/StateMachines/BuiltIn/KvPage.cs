using System.Buffers;
using System.IO.Hashing;
using ActorPhysics.Core;
using ActorPhysics.Machines.Snapshots;
using ActorPhysics.Machines.Stores;

namespace ActorPhysics.Nodes.Replicas.StateMachines.BuiltIn;

/// <summary>A leaf's entries one after the other, as a <see cref="KvCapture"/> has them.</summary>
internal abstract class KvPage(int bytes) : IPackedEntries<KvValue>
{
    // Where each entry begins, and the end of the last. Set when values are left in the page; every thread computes the same.
    private volatile int[] _starts = [];

    public int Bytes { get; } = bytes;

    /// <summary>The size of an entry whose value was left in the page, without reading it.</summary>
    public int EntryBytesAt(int place) => _starts[Array.BinarySearch(_starts, place) + 1] - place;

    public abstract CowLeaf<KvValue> Unpack(ulong generation, int entries);

    /// <summary>Copies all of it.</summary>
    public abstract void Read(Span<byte> destination);

    /// <param name="generation">Of the new leaf.</param>
    /// <param name="packed">The page.</param>
    /// <param name="entries">Their number.</param>
    /// <param name="keeper">Who has the values later, too; null: they are copied now.</param>
    protected static CowLeaf<KvValue> Unpack(ulong generation, ReadOnlySpan<byte> packed, int entries, KvPage? keeper)
    {
        var leaf = new CowLeaf<KvValue>(generation);
        byte[] keys = new byte[KeyBytesOf(packed, entries)];
        int[] starts = new int[entries + 1];
        int position = 0;
        int start = 0;
        for (int i = 0; i < entries; i++)
        {
            ReadOnlySpan<byte> entry = packed[position..];
            var head = KvEntryHead.Read(entry);
            entry.Slice(KvEntryHead.SizeBytes, head.KeyBytes).CopyTo(keys.AsSpan(start));
            leaf.Insert(
                i, new CowKey(keys, start, head.KeyBytes), keeper is null ? new KvValue(head.ValueIn(entry).ToArray(), head.Version) : new KvValue(keeper, position, head.Version));
            start += head.KeyBytes;
            position += head.EntryBytes;
            starts[i + 1] = position;
        }

        keeper?._starts = starts;
        return leaf;
    }

    private static int KeyBytesOf(ReadOnlySpan<byte> packed, int entries)
    {
        int bytes = 0;
        for (int i = 0; i < entries; i++)
        {
            var head = KvEntryHead.Read(packed);
            bytes += head.KeyBytes;
            packed = packed[head.EntryBytes..];
        }

        return bytes;
    }
}

/// <summary>In memory that many pages share, for as long as any of them is packed.</summary>
internal sealed class KvPageInMemory(byte[] shared, int start, int bytes) : KvPage(bytes)
{
    public override CowLeaf<KvValue> Unpack(ulong generation, int entries) => Unpack(generation, shared.AsSpan(start, Bytes), entries, keeper: null);

    public override void Read(Span<byte> destination) => shared.AsSpan(start, Bytes).CopyTo(destination);
}

/// <summary>
/// Still in the snapshot, and so are its values when the leaf is unpacked, each until somebody asks for it. If the medium has lost them since they were looked through, the state
/// cannot be used any more: the replica stops, and recovers from an older snapshot or from its peers when it starts again.
/// </summary>
/// <param name="snapshot">The map's bytes.</param>
/// <param name="start">Where in them the entries begin.</param>
/// <param name="entries">As they were read and verified.</param>
internal sealed class KvPageInSnapshot(ISnapshotContent snapshot, long start, ReadOnlySpan<byte> entries) : KvPage(entries.Length)
{
    private readonly ulong _hash = XxHash3.HashToUInt64(entries);

    public override CowLeaf<KvValue> Unpack(ulong generation, int entries)
    {
        byte[] rented = ArrayPool<byte>.Shared.Rent(Bytes);
        try
        {
            Span<byte> packed = rented.AsSpan(0, Bytes);
            Read(packed);
            return Unpack(generation, packed, entries, keeper: this);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(rented);
        }
    }

    public override void Read(Span<byte> destination)
    {
        try
        {
            snapshot.Read(start, destination);
        }
        catch (Exception fault)
        {
            throw new InvariantViolationException("SnapshotReadable", $"a part of the state cannot be read any more: {fault.Message}");
        }

        Invariant.Require(XxHash3.HashToUInt64(destination) == _hash, "SnapshotReadable", "a part of the state is not what it was when the replica started");
    }
}

/// <summary>Reads pages, and the values that are still in them; has the last page at hand, since neighbours are often read together. For one thread.</summary>
internal sealed class KvPageReader
{
    private KvPage? _page;
    private byte[] _entries = [];

    /// <summary>All of a page; valid until the next one is read.</summary>
    public ReadOnlySpan<byte> EntriesOf(KvPage page)
    {
        if (page != _page)
        {
            _page = null;
            _entries = _entries.Length < page.Bytes ? new byte[page.Bytes] : _entries;
            page.Read(_entries.AsSpan(0, page.Bytes));
            _page = page;
        }

        return _entries.AsSpan(0, page.Bytes);
    }

    /// <summary>A value's bytes; valid until the next one is read.</summary>
    public ReadOnlySpan<byte> BytesOf(in KvValue value)
    {
        object? held = value.Held;
        if (held is not KvPage page)
        {
            return (byte[]?)held;
        }

        ReadOnlySpan<byte> entry = EntriesOf(page)[value.PlaceInPage..];
        return KvEntryHead.Read(entry).ValueIn(entry);
    }
}
