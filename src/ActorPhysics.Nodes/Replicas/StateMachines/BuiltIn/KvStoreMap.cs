using System.Buffers.Binary;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Machines.Stores;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Nodes.Replicas.StateMachines.BuiltIn;

/// <summary>The map on disk. A stored value begins with its version, little-endian: u64 index, u32 ordinal.</summary>
internal sealed class KvStoreMap(StateStore store) : KvMap
{
    private const int VersionBytes = sizeof(ulong) + sizeof(uint);

    public override long SizeBytes => store.SizeBytes + (store.Count * (KvEntryHead.SizeBytes - VersionBytes));

    public override bool TryGet(ReadOnlySpan<byte> key, out ValueVersion version, out ReadOnlySpan<byte> value)
    {
        bool found = store.TryGet(key, out ReadOnlyMemory<byte> stored);
        version = found ? VersionIn(stored.Span) : default;
        value = found ? stored.Span[VersionBytes..] : default;
        return found;
    }

    public override void Set(ReadOnlySpan<byte> key, ValueVersion version, ReadOnlySpan<byte> value)
    {
        byte[] stored = new byte[VersionBytes + value.Length];
        BinaryPrimitives.WriteUInt64LittleEndian(stored, version.Index.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(stored.AsSpan(sizeof(ulong)), version.Ordinal.Value);
        value.CopyTo(stored.AsSpan(VersionBytes));
        store.PutOwned(key, stored);
    }

    public override bool Remove(ReadOnlySpan<byte> key) => store.Delete(key);

    public override KvCursor Scan(ReadOnlySpan<byte> from, ReadOnlySpan<byte> hint) => new Cursor(store.Scan(from, hint));

    public override object? Remember(ReadOnlySpan<byte> key) => store.TryGet(key, out ReadOnlyMemory<byte> stored) ? (object)stored : null;

    public override void PutBack(ReadOnlySpan<byte> key, object held) => store.Put(key, ((ReadOnlyMemory<byte>)held).Span);

    public override KvMap Fork() => new KvStoreMap(store.Fork());

    public override IStateCapture Capture() => new Captured(store.Fork(), store.Count, KeyRange.All, ShardingKind.Hash);

    public override IStateCapture Partition(KeyRange range, ShardingKind kind)
    {
        StateStore before = store.Extract(key => range.Contains(kind, key), BoundOf(range.From), BoundOf(range.To));
        return new Captured(before, before.Count - store.Count, range, kind);
    }

    public override void Absorb(Stream part)
    {
        byte[] buffer = [];
        for (ulong left = BinaryPrimitives.ReadUInt64LittleEndian(StoreCapture.Next(part, sizeof(ulong), ref buffer)); left > 0; left--)
        {
            var head = KvEntryHead.Read(StoreCapture.Next(part, KvEntryHead.SizeBytes, ref buffer));
            if (!head.IsPossible)
            {
                throw new InvalidDataException("A key of the kv snapshot or its value has an impossible length.");
            }

            long before = store.Count;
            ReadOnlySpan<byte> entry = StoreCapture.Next(part, head.KeyBytes + head.ValueBytes, ref buffer);
            Set(entry[..head.KeyBytes], head.Version, entry[head.KeyBytes..]);
            if (store.Count == before)
            {
                throw new InvalidDataException("A key of the part is in the map already.");
            }
        }
    }

    public override void Restore(Stream snapshot)
    {
        store.DeleteRange(default, default);
        Absorb(snapshot);
    }

    // An ordered range is one stretch of the store; hashes lie anywhere.
    private static ReadOnlySpan<byte> BoundOf(KeyPoint? point) => point is { Kind: ShardingKind.Ordered } ordered ? ordered.Key.Bytes : default;

    private static ValueVersion VersionIn(ReadOnlySpan<byte> stored) =>
        new(new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(stored)), new EntryOrdinal(BinaryPrimitives.ReadUInt32LittleEndian(stored[sizeof(ulong)..])));

    private sealed class Cursor(StoreCursor stored) : KvCursor
    {
        public override ReadOnlySpan<byte> Key => stored.Key;

        public override ValueVersion Version => VersionIn(stored.Value);

        public override ReadOnlySpan<byte> Value => stored.Value[VersionBytes..];

        public override bool MoveNext() => stored.MoveNext();
    }

    private sealed class Captured(StateStore frozen, long count, KeyRange range, ShardingKind kind) : IStoreCapture
    {
        public void WriteTo(Stream output)
        {
            Span<byte> head = stackalloc byte[KvEntryHead.SizeBytes];
            BinaryPrimitives.WriteInt64LittleEndian(head, count);
            output.Write(head[..sizeof(long)]);
            for (var cursor = new Cursor(frozen.Scan(BoundOf(range.From), BoundOf(range.To))); cursor.MoveNext();)
            {
                if (range.Contains(kind, cursor.Key))
                {
                    new KvEntryHead(cursor.Key.Length, cursor.Value.Length, cursor.Version).Write(head);
                    output.Write(head);
                    output.Write(cursor.Key);
                    output.Write(cursor.Value);
                }
            }
        }

        public void Dispose() => frozen.Release();
    }
}
