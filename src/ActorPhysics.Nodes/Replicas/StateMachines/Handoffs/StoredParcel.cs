using System.Buffers;
using System.Buffers.Binary;
using System.IO.Hashing;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Machines.Snapshots;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Handoffs;

/// <summary>A range in transit, on disk. Each appended piece is stored under the offset of its last byte.</summary>
internal sealed class StoredParcel(StateStore pieces) : IParcel
{
    private const int MaxSliceBytes = 256 * 1024;

    // Null when the pieces came from a checkpoint, until the seal is needed.
    private XxHash3? _hash = pieces.Count == 0 ? new() : null;

    public long LengthBytes => pieces.SizeBytes - (pieces.Count * sizeof(long));

    public ParcelSeal Seal
    {
        get
        {
            if (_hash is null)
            {
                using Stream all = OpenRead();
                _hash = new XxHash3();
                _hash.Append(all);
            }

            return new ParcelSeal(LengthBytes, _hash.GetCurrentHashAsUInt64());
        }
    }

    public void Append(ReadOnlySpan<byte> bytes)
    {
        if (!bytes.IsEmpty)
        {
            _hash?.Append(bytes);
            pieces.Put(KeyOf(LengthBytes + bytes.Length - 1), bytes);
        }
    }

    public ReadOnlyMemory<byte> Slice(long offsetBytes, int maxBytes)
    {
        if (offsetBytes < 0 || offsetBytes >= LengthBytes || maxBytes <= 0)
        {
            return default;
        }

        int wanted = Math.Min(maxBytes, MaxSliceBytes);
        var slice = new ArrayBufferWriter<byte>(wanted);
        for (StoreCursor cursor = pieces.Scan(KeyOf(offsetBytes)); slice.WrittenCount < wanted && cursor.MoveNext();)
        {
            int unread = (int)(BinaryPrimitives.ReadInt64BigEndian(cursor.Key) + 1 - offsetBytes - slice.WrittenCount);
            slice.Write(cursor.Value[^unread..][..Math.Min(unread, wanted - slice.WrittenCount)]);
        }

        return slice.WrittenMemory;
    }

    public Stream OpenRead() => new ParcelInput(PiecesOf(pieces), LengthBytes);

    public IStateCapture Capture() => new Captured(pieces.Fork());

    public void Clear()
    {
        pieces.DeleteRange(default, default);
        _hash = new XxHash3();
    }

    private static IEnumerable<byte[]> PiecesOf(StateStore store)
    {
        for (StoreCursor cursor = store.Scan(default); cursor.MoveNext();)
        {
            yield return cursor.Value.ToArray();
        }
    }

    private static byte[] KeyOf(long offset)
    {
        byte[] key = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(key, offset);
        return key;
    }

    private sealed class Captured(StateStore frozen) : IStateCapture
    {
        public void WriteTo(Stream output)
        {
            foreach (byte[] piece in PiecesOf(frozen))
            {
                output.Write(piece);
            }
        }

        public void Dispose() => frozen.Release();
    }
}
