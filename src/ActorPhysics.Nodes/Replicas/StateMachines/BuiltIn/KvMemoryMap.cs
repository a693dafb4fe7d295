using System.Runtime.CompilerServices;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;
using ActorPhysics.Machines.Stores;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Nodes.Replicas.StateMachines.BuiltIn;

/// <summary>The map in memory. Captures share the tree, so they cost nothing until keys change.</summary>
internal sealed class KvMemoryMap : KvMap
{
    private const int MaxDetachedBytes = 4 * 1024 * 1024;

    private KvPageReader _pages = new();
    private CowTree<KvValue> _tree = new();
    private long _bytes;

    // A capture or a fork ends it. Values of the current one are overwritten in place, which spares the collector an object that would survive. 0: none are.
    private int _generation = 1;

    // The size of the snapshot in which values may still lie.
    private long _restoredBytes;

    public override long SizeBytes => _bytes;

    public override bool TryGet(ReadOnlySpan<byte> key, out ValueVersion version, out ReadOnlySpan<byte> value)
    {
        ref KvValue found = ref _tree.Find(key);
        if (Unsafe.IsNullRef(ref found))
        {
            version = default;
            value = default;
            return false;
        }

        found.Load(_pages);
        version = found.Version;
        value = (byte[]?)found.Held;
        return true;
    }

    public override void Set(ReadOnlySpan<byte> key, ValueVersion version, ReadOnlySpan<byte> value)
    {
        ref KvValue slot = ref _tree.FindOrAdd(key, out bool exists);
        if (slot.UnsharedBytes(_generation) is { } bytes && bytes.Length == value.Length)
        {
            value.CopyTo(bytes);
            slot = new KvValue(bytes, version, _generation);
        }
        else
        {
            Replace(ref slot, exists, key.Length, new KvValue(value.ToArray(), version, _generation));
        }
    }

    public override bool Remove(ReadOnlySpan<byte> key)
    {
        if (!_tree.TryGet(key, out KvValue former))
        {
            return false;
        }

        _tree.Remove(key);
        _bytes -= former.EntryBytes(key.Length);
        if (_bytes < Math.Min(_restoredBytes / 2, MaxDetachedBytes))
        {
            DetachFromSnapshot();
        }

        return true;
    }

    public override KvCursor Scan(ReadOnlySpan<byte> from, ReadOnlySpan<byte> hint) => new Cursor(_tree.Scan(from), _pages);

    public override object? Remember(ReadOnlySpan<byte> key) => !_tree.TryGet(key, out KvValue value) ? null
        : value.UnsharedBytes(_generation) is { } bytes ? new KvValue([.. bytes], value.Version)
        : value;

    public override void PutBack(ReadOnlySpan<byte> key, object held) => Set(key, ((KvValue)held).AsShared());

    public override KvMap Fork() => new KvMemoryMap { _tree = _tree.Fork(), _bytes = _bytes, _generation = EndGeneration() };

    public override IStateCapture Capture()
    {
        EndGeneration();
        return new KvCapture(_tree.Capture());
    }

    public override void Restore(Stream snapshot)
    {
        var reader = new KvReader(snapshot);
        _tree = reader.Read();
        _bytes = _restoredBytes = reader.EntryBytes;
    }

    public override IStateCapture Partition(KeyRange range, ShardingKind kind)
    {
        var part = new CowTree<KvValue>();
        if (range == KeyRange.All)
        {
            (part, _tree, _bytes) = (_tree, part, 0);
            return new KvCapture(part.Capture());
        }

        // An ordered range is one stretch of the tree; hashes lie anywhere.
        ReadOnlySpan<byte> start = kind == ShardingKind.Ordered && range.From is { } from ? from.Key.Bytes : default;
        CowTreeCursor<KvValue> cursor = _tree.Scan(start);
        while (cursor.MoveNext())
        {
            if (range.Contains(kind, cursor.Key))
            {
                part.Set(cursor.Key, cursor.Value);
            }
            else if (kind == ShardingKind.Ordered)
            {
                break;
            }
        }

        CowTreeCursor<KvValue> taken = part.Scan(default);
        while (taken.MoveNext())
        {
            Remove(taken.Key);
        }

        return new KvCapture(part.Capture());
    }

    public override void Absorb(Stream part)
    {
        if (_tree.Count == 0)
        {
            Restore(part);
            return;
        }

        CowTree<KvValue> added = new KvReader(part).Read();
        int together = _tree.Count + added.Count;
        for (CowTreeCursor<KvValue> cursor = added.Scan(default); cursor.MoveNext();)
        {
            Set(cursor.Key, cursor.Value);
        }

        if (_tree.Count != together)
        {
            throw new InvalidDataException($"{together - _tree.Count} keys of the part are in the map already.");
        }
    }

    private void Set(ReadOnlySpan<byte> key, KvValue value) => Replace(ref _tree.FindOrAdd(key, out bool exists), exists, key.Length, value);

    private void Replace(ref KvValue slot, bool exists, int keyBytes, KvValue value)
    {
        _bytes += value.EntryBytes(keyBytes) - (exists ? slot.EntryBytes(keyBytes) : 0);
        slot = value;
    }

    /// <summary>Returns the next one. No number is used twice.</summary>
    private int EndGeneration() => _generation = _generation is 0 or int.MaxValue ? 0 : _generation + 1;

    /// <summary>Copies the few values that are left. One of them would keep the whole snapshot open, and its disk space taken.</summary>
    private void DetachFromSnapshot()
    {
        var copy = new CowTree<KvValue>();
        for (CowTreeCursor<KvValue> cursor = _tree.Scan(default); cursor.MoveNext();)
        {
            KvValue value = cursor.Value;
            value.Load(_pages);
            copy.Set(cursor.Key, value);
        }

        (_tree, _pages, _restoredBytes) = (copy, new KvPageReader(), 0);
    }

    private sealed class Cursor(CowTreeCursor<KvValue> entries, KvPageReader pages) : KvCursor
    {
        public override ReadOnlySpan<byte> Key => entries.Key;

        public override ValueVersion Version => entries.Value.Version;

        public override ReadOnlySpan<byte> Value => pages.BytesOf(entries.Value);

        public override bool MoveNext() => entries.MoveNext();
    }
}
