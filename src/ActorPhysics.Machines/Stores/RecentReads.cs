using System.IO.Hashing;

namespace ActorPhysics.Machines.Stores;

/// <summary>
/// The last values that a store has read from its disk. Most changes read their key first, and a store needs the former value for its counts.
/// </summary>
internal sealed class RecentReads
{
    private const int Slots = 128;
    private const int MaxBytes = 1024 * 1024;

    private readonly (byte[]? Key, byte[]? Value)[] _slots = new (byte[]?, byte[]?)[Slots];
    private long _bytes;

    public byte[]? Get(IStoreView disk, ReadOnlySpan<byte> key)
    {
        ref (byte[]? Key, byte[]? Value) slot = ref _slots[XxHash3.HashToUInt64(key) % Slots];
        if (slot.Key is not null && key.SequenceEqual(slot.Key))
        {
            return slot.Value;
        }

        byte[]? value = disk.Get(key);
        long bytes = (long)key.Length + (value?.Length ?? 0);
        _bytes += bytes - (slot.Key?.Length ?? 0) - (slot.Value?.Length ?? 0);
        if (_bytes > MaxBytes)
        {
            Array.Clear(_slots);
            _bytes = bytes > MaxBytes ? 0 : bytes;
        }

        slot = bytes > MaxBytes ? default : (key.ToArray(), value);
        return value;
    }
}
