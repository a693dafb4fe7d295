using System.Buffers;
using System.Runtime.InteropServices;

namespace ActorPhysics.Machines.Stores;

/// <summary>
/// New keys and their values on the way to the disk. Few are read before they get there, so they are only copied into pooled chunks. They are
/// sorted when they leave, and indexed when one is looked up.
/// </summary>
internal sealed class AddedEntries : IEqualityComparer<AddedEntries.Entry>, IAlternateEqualityComparer<ReadOnlySpan<byte>, AddedEntries.Entry>
{
    private const int MinChunkBytes = 4 * 1024;
    private const int MaxChunkBytes = 64 * 1024;

    // About what an entry takes in memory besides its key and value.
    private const int EntryOverheadBytes = 32;

    // Keys that still tie after this many passes of eight bytes are compared whole.
    private const int MaxHeadPasses = 4;

    private readonly List<byte[]> _chunks = [];
    private readonly List<byte[]> _rented = [];

    // Keys of one kind start with the same byte. Kinds that arrive in order are not sorted, and those that nobody looks up are not indexed.
    private readonly Kind?[] _kinds = new Kind?[byte.MaxValue + 1];
    private Entry _last = new(Chunk: -1, 0, 0, 0);

    public long SizeBytes { get; private set; }

    /// <param name="key">Must not be here yet.</param>
    public void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        Entry entry = Allocate(key.Length, value.Length);
        Span<byte> room = _chunks[entry.Chunk].AsSpan(entry.Start);
        key.CopyTo(room);
        value.CopyTo(room[key.Length..]);

        Kind kind = _kinds[KindOf(key)] ??= new Kind();
        kind.IsSorted = kind.IsSorted && (kind.Entries.Count == 0 || KeyOf(kind.Entries[^1]).SequenceCompareTo(key) < 0);
        kind.Entries.Add(entry);
        SizeBytes += key.Length + value.Length + EntryOverheadBytes;
    }

    /// <summary>A copy of the key's value, or null.</summary>
    public byte[]? Find(ReadOnlySpan<byte> key)
    {
        if (_kinds[KindOf(key)] is not { } kind)
        {
            return null;
        }

        for (kind.Index ??= new(this); kind.Indexed < kind.Entries.Count; kind.Indexed++)
        {
            kind.Index.Add(kind.Entries[kind.Indexed]);
        }

        return kind.Index.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(key, out Entry found) ? ValueOf(found).ToArray() : null;
    }

    /// <summary>No key here lies from <paramref name="from"/> up to the result. Null if none has the same first byte.</summary>
    public byte[]? LowerBound(ReadOnlySpan<byte> from) => _kinds[KindOf(from)] switch
    {
        null => null,
        { IsSorted: true, Entries: [var first, ..] } when KeyOf(first).SequenceCompareTo(from) > 0 => KeyOf(first).ToArray(),
        _ => from.ToArray(),
    };

    /// <summary>Passes on all entries in the order of their keys. None may be added or looked up afterwards.</summary>
    public void CopyTo(Action<ReadOnlySpan<byte>, ReadOnlySpan<byte>> put)
    {
        foreach (Kind kind in _kinds.OfType<Kind>())
        {
            Span<Entry> entries = CollectionsMarshal.AsSpan(kind.Entries);
            if (!kind.IsSorted)
            {
                ulong[] heads = ArrayPool<ulong>.Shared.Rent(entries.Length);
                Sort(entries, heads, MaxHeadPasses);
                ArrayPool<ulong>.Shared.Return(heads);
                kind.IsSorted = true;
            }

            foreach (Entry entry in entries)
            {
                put(KeyOf(entry), ValueOf(entry));
            }
        }
    }

    /// <summary>This object is unusable afterwards.</summary>
    public void Release()
    {
        _rented.ForEach(chunk => ArrayPool<byte>.Shared.Return(chunk));
        _rented.Clear();
        _chunks.Clear();
    }

    public bool Equals(Entry x, Entry y) => Equals(KeyOf(x), y);

    public bool Equals(ReadOnlySpan<byte> alternate, Entry other) => alternate.SequenceEqual(KeyOf(other));

    public int GetHashCode(Entry obj) => GetHashCode(KeyOf(obj));

    public int GetHashCode(ReadOnlySpan<byte> alternate)
    {
        var hash = default(HashCode);
        hash.AddBytes(alternate);
        return hash.ToHashCode();
    }

    Entry IAlternateEqualityComparer<ReadOnlySpan<byte>, Entry>.Create(ReadOnlySpan<byte> alternate) => throw new NotSupportedException("Keys are added with their values.");

    private static byte KindOf(ReadOnlySpan<byte> key) => key.IsEmpty ? (byte)0 : key[0];

    private ReadOnlySpan<byte> KeyOf(Entry entry) => _chunks[entry.Chunk].AsSpan(entry.Start, entry.KeyBytes);

    private ReadOnlySpan<byte> ValueOf(Entry entry) => _chunks[entry.Chunk].AsSpan(entry.Start + entry.KeyBytes, entry.ValueBytes);

    /// <summary>Sorts by the eight bytes that follow the keys' common prefix, read as a number, and then each run of ties. Numbers compare without a visit to the chunks.</summary>
    private void Sort(Span<Entry> entries, Span<ulong> heads, int passesLeft)
    {
        if (passesLeft == 0)
        {
            entries.Sort((left, right) => KeyOf(left).SequenceCompareTo(KeyOf(right)));
            return;
        }

        ReadOnlySpan<byte> prefix = KeyOf(entries[0]);
        foreach (Entry entry in entries[1..])
        {
            prefix = prefix[..prefix.CommonPrefixLength(KeyOf(entry))];
        }

        for (int i = 0; i < entries.Length; i++)
        {
            heads[i] = KeyHead.Of(KeyOf(entries[i])[prefix.Length..]);
        }

        heads[..entries.Length].Sort(entries);
        for (int start = 0, end = 1; start < entries.Length; start = end++)
        {
            while (end < entries.Length && heads[end] == heads[start])
            {
                end++;
            }

            if (end - start > 1)
            {
                Sort(entries[start..end], heads[start..end], passesLeft - 1);
            }
        }
    }

    private Entry Allocate(int keyBytes, int valueBytes)
    {
        int bytes = keyBytes + valueBytes, end = _last.Start + _last.KeyBytes + _last.ValueBytes;
        if (_last.Chunk >= 0 && _chunks[_last.Chunk].Length - end >= bytes)
        {
            return _last = new Entry(_last.Chunk, end, keyBytes, valueBytes);
        }

        // A large entry gets an array of its own, so that little of a chunk stays unused.
        if (bytes > MinChunkBytes)
        {
            _chunks.Add(GC.AllocateUninitializedArray<byte>(bytes));
            return new Entry(_chunks.Count - 1, 0, keyBytes, valueBytes);
        }

        _rented.Add(ArrayPool<byte>.Shared.Rent((int)Math.Clamp(SizeBytes, MinChunkBytes, MaxChunkBytes)));
        _chunks.Add(_rented[^1]);
        return _last = new Entry(_chunks.Count - 1, 0, keyBytes, valueBytes);
    }

    /// <summary>Where a key lies; its value follows it.</summary>
    internal readonly record struct Entry(int Chunk, int Start, int KeyBytes, int ValueBytes);

    private sealed class Kind
    {
        public List<Entry> Entries { get; } = [];
        public bool IsSorted { get; set; } = true;
        public HashSet<Entry>? Index { get; set; }

        /// <summary>How many of the entries are in the index.</summary>
        public int Indexed { get; set; }
    }
}
