using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Execution;

/// <summary>
/// The states that this node has used last, with their kept forms. An entry counts only for the version that it names, so nothing has to clear it
/// when a leader changes, keys move or a transaction commits. Thread-safe.
/// </summary>
/// <param name="maxBytes">The newest entry stays even if it is larger, unless this is 0.</param>
internal sealed class StateCache(long maxBytes)
{
    private const int OverheadBytes = 256;

    // The stored bytes, and about twice as much for the objects.
    private const int BytesPerStoredByte = 3;

    private readonly Dictionary<ByteString, LinkedListNode<Entry>> _entries = [];

    // The least recently used comes first.
    private readonly LinkedList<Entry> _order = [];
    private long _bytes;
    private int _period;

    public static long DefaultBytes =>
        Math.Clamp(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 32, 128 * 1024 * 1024, 1024 * 1024 * 1024);

    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>The state of a row's head, from the cache or else from the store. On the replica's loop.</summary>
    public StoredState Load(EntityTables tables, ByteString key, EntityRow head)
    {
        tables.ErasureListener ??= erased => Put(erased, version: 0, new StoredState(ByteString.Empty));
        return Find(key, head.Version) ?? new StoredState(tables.Rows.WithState(key.Span, head).State);
    }

    /// <summary>
    /// Drops what was not used since the last call. That ends the states of erasures that this node never applies, as after a shard has moved.
    /// </summary>
    public void DropUnused()
    {
        lock (_entries)
        {
            while (_order.First is { } oldest && oldest.ValueRef.Period != _period)
            {
                Unlink(oldest);
                _entries.Remove(oldest.ValueRef.Key);
            }

            _period++;
        }
    }

    public StoredState? Find(ByteString key, ulong version)
    {
        lock (_entries)
        {
            return _entries.TryGetValue(key, out LinkedListNode<Entry>? node) && node.ValueRef.Version == version ? node.ValueRef.State : null;
        }
    }

    public void Put(ByteString key, ulong version, StoredState state)
    {
        lock (_entries)
        {
            Replace(key, version, state);
        }
    }

    private void Replace(ByteString key, ulong version, StoredState state)
    {
        if (_entries.TryGetValue(key, out LinkedListNode<Entry>? node))
        {
            Unlink(node);
        }

        if (state.Kept is null || maxBytes == 0)
        {
            _entries.Remove(key);
            return;
        }

        node ??= _entries[key] = new LinkedListNode<Entry>(new Entry { Key = key });
        long bytes = OverheadBytes + key.Length + ((long)BytesPerStoredByte * state.Bytes.Length);
        node.Value = node.Value with { Version = version, State = state with { Items = null }, Bytes = bytes, Period = _period };
        _order.AddLast(node);
        _bytes += bytes;
        while (_bytes > maxBytes && _order.First is { } oldest && oldest != node)
        {
            Unlink(oldest);
            _entries.Remove(oldest.ValueRef.Key);
        }
    }

    private void Unlink(LinkedListNode<Entry> node)
    {
        _order.Remove(node);
        _bytes -= node.ValueRef.Bytes;
    }

    private readonly record struct Entry(ByteString Key, ulong Version, StoredState State, long Bytes, int Period);
}
