using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Nodes.Replicas.StateMachines.BuiltIn;

/// <summary>Where a <see cref="KvMachine"/> keeps its keys. Every kind captures the bytes of a <see cref="KvCapture"/>. A span is valid until the next call.</summary>
internal abstract class KvMap
{
    /// <summary>What the entries take in a capture.</summary>
    public abstract long SizeBytes { get; }

    public abstract bool TryGet(ReadOnlySpan<byte> key, out ValueVersion version, out ReadOnlySpan<byte> value);

    public abstract void Set(ReadOnlySpan<byte> key, ValueVersion version, ReadOnlySpan<byte> value);

    public abstract bool Remove(ReadOnlySpan<byte> key);

    /// <param name="hint">Where the caller will stop at the latest; empty if that is unknown.</param>
    public abstract KvCursor Scan(ReadOnlySpan<byte> from, ReadOnlySpan<byte> hint);

    /// <summary>The key's entry, for <see cref="PutBack"/>; null if it has none.</summary>
    public abstract object? Remember(ReadOnlySpan<byte> key);

    public abstract void PutBack(ReadOnlySpan<byte> key, object held);

    public abstract KvMap Fork();

    public abstract IStateCapture Capture();

    public abstract IStateCapture Partition(KeyRange range, ShardingKind kind);

    /// <summary>Adds captured entries.</summary>
    /// <exception cref="InvalidDataException">The bytes are no capture, or a key is in the map already.</exception>
    public abstract void Absorb(Stream part);

    public abstract void Restore(Stream snapshot);
}

/// <summary>Walks a <see cref="KvMap"/> in ascending order until it changes.</summary>
internal abstract class KvCursor
{
    public abstract ReadOnlySpan<byte> Key { get; }

    public abstract ValueVersion Version { get; }

    public abstract ReadOnlySpan<byte> Value { get; }

    public abstract bool MoveNext();
}
