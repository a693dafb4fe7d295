using System.Buffers.Binary;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Machines.Snapshots;
using ActorPhysics.Machines.Stores;
using ActorPhysics.Nodes.Replicas.Runtime;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Nodes.Replicas.StateMachines.BuiltIn;

/// <summary>Reads a captured map (<see cref="KvCapture"/>). Used once.</summary>
internal sealed class KvReader(Stream input)
{
    private const int FirstBlockBytes = 16 * 1024;

    /// <summary>A block is let go when all of its leaves are unpacked.</summary>
    private const int MostBlockBytes = 32 * 1024 * 1024;

    /// <summary>What is only looked through stays in the processor's cache.</summary>
    private const int LookingThroughBytes = 256 * 1024;

    /// <summary>The stream's bytes, if leaves can be left where they are; the blocks are then one, used again and again.</summary>
    private readonly ISnapshotContent? _kept = (input as IKeepableStream)?.Keep(0);
    private readonly List<CowChild<KvValue>> _leaves = [];
    private readonly List<CowKey> _firstKeys = [];
    private byte[] _block = [];
    private long _blockStart;
    private int _filled;
    private int _position;

    /// <summary>Where the current leaf begins in the block, and the first leaf of the block.</summary>
    private int _leafStart;
    private int _firstLeaf;

    /// <summary>The size of the entries that were read.</summary>
    public long EntryBytes { get; private set; }

    /// <exception cref="InvalidDataException">The bytes are no captured map.</exception>
    public CowTree<KvValue> Read()
    {
        ulong count = BinaryPrimitives.ReadUInt64LittleEndian(Next(sizeof(ulong)));
        if (count > int.MaxValue)
        {
            throw new InvalidDataException($"A kv snapshot of {count} keys cannot be.");
        }

        byte[] previous = new byte[KvLimits.MaxKeyBytes];
        int previousBytes = 0;
        int read = 0;
        foreach (int size in CowTreeLoading.LeafSizes((int)count))
        {
            _leafStart = _position;
            for (int i = 0; i < size; i++, read++)
            {
                ReadOnlySpan<byte> key = NextKey(read);
                if (key.SequenceCompareTo(previous.AsSpan(0, previousBytes)) <= 0)
                {
                    throw new InvalidDataException($"Key {read} of the kv snapshot is out of order.");
                }

                key.CopyTo(previous);
                previousBytes = key.Length;
                if (i == 0)
                {
                    _firstKeys.Add(new CowKey(key.ToArray()));
                }
            }

            int bytes = _position - _leafStart;
            EntryBytes += bytes;
            KvPage page = _kept is null
                ? new KvPageInMemory(_block, _leafStart, bytes)
                : new KvPageInSnapshot(_kept, _blockStart + _leafStart, _block.AsSpan(_leafStart, bytes));
            _leaves.Add(new CowPackedLeaf<KvValue>(page, size));
        }

        if (_position < _filled)
        {
            throw new InvalidDataException("The kv snapshot goes on after its last key.");
        }

        // The last block is hardly ever full: nobody shall keep it for a few keys.
        for (int i = _firstLeaf; _kept is null && i < _leaves.Count; i++)
        {
            _leaves[i] = ((CowPackedLeaf<KvValue>)_leaves[i]).Unpack();
        }

        return CowTreeLoading.Join(_leaves, _firstKeys, (int)count);
    }

    /// <summary>Passes the next entry and returns its key, which stays where it is.</summary>
    private ReadOnlySpan<byte> NextKey(int number)
    {
        var head = KvEntryHead.Read(Next(KvEntryHead.SizeBytes));
        if (!head.IsPossible)
        {
            throw new InvalidDataException($"Key {number} of the kv snapshot or its value has an impossible length.");
        }

        return Next(head.KeyBytes + head.ValueBytes)[..head.KeyBytes];
    }

    private ReadOnlySpan<byte> Next(int bytes)
    {
        if (_filled - _position < bytes)
        {
            Fill(bytes);
        }

        _position += bytes;
        return _block.AsSpan(_position - bytes, bytes);
    }

    private void Fill(int bytes)
    {
        if (_block.Length - _position < bytes)
        {
            BeginBlock(bytes);
        }

        int missing = bytes - (_filled - _position);
        int read = input.ReadAtLeast(_block.AsSpan(_filled), missing, throwOnEndOfStream: false);
        _filled += read;
        if (read < missing)
        {
            throw new InvalidDataException("The kv snapshot ends too early.");
        }
    }

    /// <summary>Goes on in a new block, which has all of the current leaf.</summary>
    private void BeginBlock(int bytes)
    {
        ReadOnlySpan<byte> begun = _block.AsSpan(_leafStart, _filled - _leafStart);
        int least = _position - _leafStart + bytes;
        bool isRoomy = _kept is not null && 2 * least <= _block.Length;
        int largest = _kept is null ? MostBlockBytes : LookingThroughBytes;
        byte[] next = isRoomy ? _block : LargeMemory.Allocate(Math.Max(2 * least, Math.Clamp(2 * _block.Length, FirstBlockBytes, largest)));
        begun.CopyTo(next);
        _blockStart += _leafStart;
        (_block, _filled, _position, _leafStart, _firstLeaf) = (next, begun.Length, _position - _leafStart, 0, _leaves.Count);
    }
}

/// <summary>What stands before a key and its value.</summary>
internal readonly record struct KvEntryHead(int KeyBytes, int ValueBytes, ValueVersion Version)
{
    public const int SizeBytes = (3 * sizeof(uint)) + sizeof(ulong);

    /// <summary>With key and value.</summary>
    public int EntryBytes => SizeBytes + KeyBytes + ValueBytes;

    public bool IsPossible => KeyBytes is >= 1 and <= KvLimits.MaxKeyBytes && ValueBytes is >= 0 and <= KvLimits.MaxValueBytes;

    public static KvEntryHead Read(ReadOnlySpan<byte> bytes) => new(
        BinaryPrimitives.ReadInt32LittleEndian(bytes),
        BinaryPrimitives.ReadInt32LittleEndian(bytes[4..]),
        new ValueVersion(new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(bytes[8..])), new EntryOrdinal(BinaryPrimitives.ReadUInt32LittleEndian(bytes[16..]))));

    /// <summary>The value in the entry that begins with this.</summary>
    public ReadOnlySpan<byte> ValueIn(ReadOnlySpan<byte> entry) => entry.Slice(SizeBytes + KeyBytes, ValueBytes);

    public void Write(Span<byte> bytes)
    {
        BinaryPrimitives.WriteInt32LittleEndian(bytes, KeyBytes);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[4..], ValueBytes);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[8..], Version.Index.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[16..], Version.Ordinal.Value);
    }
}
