using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Transactions;

namespace ActorPhysics.Protocol.Transactions;

/// <summary>
/// Which keys prepared parts hold: one writer, any number of readers, or any number of adds. Who is told to hold a key depends on who holds it, never on the order in which they
/// came, so that a replica which began from a snapshot tells the same.
/// </summary>
internal sealed class KeyLocks
{
    private readonly Dictionary<SpaceKey, KeyLock> _locks = new(KeyBytes.Instance);
    private readonly Dictionary<SpaceKey, KeyLock>.AlternateLookup<ReadOnlySpan<byte>> _bytes;

    public KeyLocks() => _bytes = _locks.GetAlternateLookup<ReadOnlySpan<byte>>();

    public int Count => _locks.Count;

    /// <summary>Who has written the key and may still take it back; null when what the state says of it holds.</summary>
    public TransactionPartId? WriterOf(ReadOnlySpan<byte> key) => _bytes.TryGetValue(key, out KeyLock? held) ? held.Writer : null;

    /// <summary>Who keeps the key as it is, the oldest of them; null when anybody may change it.</summary>
    public TransactionPartId? HolderOf(ReadOnlySpan<byte> key) => _bytes.TryGetValue(key, out KeyLock? held) ? held.Writer ?? held.Readers.Min : null;

    public IList<SharedAdd>? AddsOn(SpaceKey key) => _locks.GetValueOrDefault(key)?.Adds?.Values;

    public void Take(PreparedPart part)
    {
        foreach (SpaceKey key in part.Written)
        {
            SharedAdd? add = SharedAdd.Find(part.Shared.AsSpan(), key);
            if (add is not null && _locks.GetValueOrDefault(key)?.Adds is { } others)
            {
                others.Add(part.Id, add);
                continue;
            }

            bool isFree = _locks.TryAdd(key, add is null ? new KeyLock { Writer = part.Id } : new KeyLock { Adds = new(1) { [part.Id] = add } });
            Invariant.Require(isFree, "TransactionAtomicity", (part.Id, key), static x => $"{x.Id} writes {x.key}, which another transaction holds");
        }

        foreach (SpaceKey key in part.Read)
        {
            if (!_locks.TryGetValue(key, out KeyLock? held))
            {
                held = new KeyLock();
                _locks.Add(key, held);
            }

            Invariant.Require(held.Writer is null, "TransactionAtomicity", (part.Id, key), static x => $"{x.Id} reads {x.key}, which another transaction writes");
            held.Readers.Add(part.Id);
        }
    }

    public void Release(PreparedPart part)
    {
        foreach (SpaceKey key in part.Written)
        {
            if (_locks[key].Adds is { Count: > 1 } adds)
            {
                adds.Remove(part.Id);
            }
            else
            {
                _locks.Remove(key);
            }
        }

        foreach (SpaceKey key in part.Read)
        {
            KeyLock held = _locks[key];
            held.Readers.Remove(part.Id);
            if (held.Readers.Count == 0)
            {
                _locks.Remove(key);
            }
        }
    }

    private sealed class KeyLock
    {
        /// <summary>Of a shared key, the oldest.</summary>
        public TransactionPartId? Writer { get => field ?? Adds?.GetKeyAtIndex(0); init; }

        public SortedList<TransactionPartId, SharedAdd>? Adds { get; init; }

        public SortedSet<TransactionPartId> Readers { get; } = [];
    }

    /// <summary>Finds a key that is still part of a message.</summary>
    private sealed class KeyBytes : IEqualityComparer<SpaceKey>, IAlternateEqualityComparer<ReadOnlySpan<byte>, SpaceKey>
    {
        public static KeyBytes Instance { get; } = new();

        public bool Equals(SpaceKey x, SpaceKey y) => x.Equals(y);

        public int GetHashCode([DisallowNull] SpaceKey key) => GetHashCode(key.Bytes);

        public bool Equals(ReadOnlySpan<byte> alternate, SpaceKey other) => other.Bytes.SequenceEqual(alternate);

        public int GetHashCode(ReadOnlySpan<byte> alternate) => (int)HashPoint.Of(alternate).Value;

        public SpaceKey Create(ReadOnlySpan<byte> alternate) => new([.. alternate]);
    }
}
