using System.Buffers;
using System.Buffers.Binary;
using System.IO.Hashing;

namespace ActorPhysics.Entities.Formats;

/// <summary>
/// The edits that turn one stored state into the next. They know nothing of JSON, so a replica applies them without the user's types. Little-endian:
/// <code>
/// u32 length of the result  u64 XXH3 of the result  (u32 keep  u32 drop  u32 insert  bytes)*
/// </code>
/// What follows the last edit is kept.
/// </summary>
internal static class StatePatch
{
    private const int HeaderBytes = sizeof(uint) + sizeof(ulong);
    private const int EditBytes = 3 * sizeof(uint);

    // Shorter pieces of JSON recur in every item of a list.
    private const int AnchorBytes = 64;

    /// <summary>Null if the patch would be too long. Replicas store its result for <c>EntityRows</c>, so that cannot change.</summary>
    public static byte[]? TryCreate(ReadOnlySpan<byte> before, ReadOnlySpan<byte> after, int maxBytes)
    {
        ArrayBufferWriter<byte> patch = Begin(after);
        int tail = CommonSuffixLength(before, after);
        (int from, int to) = (0, 0);
        while (patch.WrittenCount <= maxBytes)
        {
            int keep = before[from..^tail].CommonPrefixLength(after[to..^tail]);
            ReadOnlySpan<byte> former = before[(from + keep)..^tail];
            ReadOnlySpan<byte> current = after[(to + keep)..^tail];
            if (former.IsEmpty && current.IsEmpty)
            {
                return patch.WrittenSpan.ToArray();
            }

            (int drop, int insert) = FindNextMatch(former, current);
            Add(patch, keep, drop, current[..insert]);
            (from, to) = (from + keep + drop, to + keep + insert);
        }

        return null;
    }

    /// <summary>The length that a patch claims for its result; 0 if it has no header.</summary>
    public static int LengthOf(ReadOnlySpan<byte> patch) => patch.Length < HeaderBytes ? 0 : BinaryPrimitives.ReadInt32LittleEndian(patch);

    /// <summary>For a patch from the store, which was checked when it came.</summary>
    /// <exception cref="InvalidDataException">The store is damaged.</exception>
    public static ReadOnlyMemory<byte> Apply(ReadOnlySpan<byte> before, ReadOnlySpan<byte> patch, CommitMemory? memory = null) =>
        TryApply(before, patch, memory) ?? throw new InvalidDataException("A stored patch does not fit the state that it belongs to.");

    /// <summary>Null if the patch is malformed, or was made for other bytes.</summary>
    public static ReadOnlyMemory<byte>? TryApply(ReadOnlySpan<byte> before, ReadOnlySpan<byte> patch, CommitMemory? memory = null)
    {
        if (LengthOf(patch) is var length && (length <= 0 || length > before.Length + patch.Length))
        {
            return null;
        }

        Memory<byte> after = memory?.Allocate(length) ?? GC.AllocateUninitializedArray<byte>(length);
        Span<byte> room = after.Span;
        for (ReadOnlySpan<byte> edits = patch[HeaderBytes..]; !edits.IsEmpty;)
        {
            if (!TryTake(ref edits, out int keep, out int drop, out ReadOnlySpan<byte> insert)
                || (long)keep + drop > before.Length || (long)keep + insert.Length > room.Length)
            {
                return null;
            }

            before[..keep].CopyTo(room);
            insert.CopyTo(room[keep..]);
            before = before[(keep + drop)..];
            room = room[(keep + insert.Length)..];
        }

        bool isWhole = before.Length == room.Length && before.TryCopyTo(room);
        if (!isWhole || XxHash3.HashToUInt64(after.Span) != BinaryPrimitives.ReadUInt64LittleEndian(patch[sizeof(uint)..]))
        {
            return null;
        }

        return after;
    }

    /// <summary>Returns the patch that undoes one which applies to <paramref name="before"/>.</summary>
    public static byte[] Invert(ReadOnlySpan<byte> before, ReadOnlySpan<byte> patch)
    {
        ArrayBufferWriter<byte> undo = Begin(before);
        for (ReadOnlySpan<byte> edits = patch[HeaderBytes..]; TryTake(ref edits, out int keep, out int drop, out ReadOnlySpan<byte> insert);)
        {
            Add(undo, keep, insert.Length, before.Slice(keep, drop));
            before = before[(keep + drop)..];
        }

        return undo.WrittenSpan.ToArray();
    }

    /// <summary>The steps grow, so that two states with nothing in common cost few searches.</summary>
    private static (int Drop, int Insert) FindNextMatch(ReadOnlySpan<byte> former, ReadOnlySpan<byte> current)
    {
        for (int at = AnchorBytes / 4; at + AnchorBytes <= current.Length; at += AnchorBytes + (at / 2))
        {
            if (former.IndexOf(current.Slice(at, AnchorBytes)) is var found and >= 0)
            {
                int earlier = CommonSuffixLength(former[..found], current[..at]);
                return (found - earlier, at - earlier);
            }
        }

        return (former.Length, current.Length);
    }

    private static int CommonSuffixLength(ReadOnlySpan<byte> one, ReadOnlySpan<byte> other)
    {
        int length = 0;
        int most = Math.Min(one.Length, other.Length);
        for (int step = 1024; step > 1; step /= 32)
        {
            while (length + step <= most && one[^(length + step)..^length].SequenceEqual(other[^(length + step)..^length]))
            {
                length += step;
            }
        }

        while (length < most && one[^(length + 1)] == other[^(length + 1)])
        {
            length++;
        }

        return length;
    }

    private static ArrayBufferWriter<byte> Begin(ReadOnlySpan<byte> result)
    {
        var patch = new ArrayBufferWriter<byte>();
        Span<byte> header = patch.GetSpan(HeaderBytes);
        BinaryPrimitives.WriteInt32LittleEndian(header, result.Length);
        BinaryPrimitives.WriteUInt64LittleEndian(header[sizeof(uint)..], XxHash3.HashToUInt64(result));
        patch.Advance(HeaderBytes);
        return patch;
    }

    private static void Add(ArrayBufferWriter<byte> patch, int keep, int drop, ReadOnlySpan<byte> insert)
    {
        Span<byte> edit = patch.GetSpan(EditBytes);
        BinaryPrimitives.WriteInt32LittleEndian(edit, keep);
        BinaryPrimitives.WriteInt32LittleEndian(edit[sizeof(uint)..], drop);
        BinaryPrimitives.WriteInt32LittleEndian(edit[(2 * sizeof(uint))..], insert.Length);
        patch.Advance(EditBytes);
        patch.Write(insert);
    }

    private static bool TryTake(ref ReadOnlySpan<byte> edits, out int keep, out int drop, out ReadOnlySpan<byte> insert)
    {
        (keep, drop) = (0, 0);
        insert = default;
        if (edits.Length < EditBytes)
        {
            return false;
        }

        keep = BinaryPrimitives.ReadInt32LittleEndian(edits);
        drop = BinaryPrimitives.ReadInt32LittleEndian(edits[sizeof(uint)..]);
        int length = BinaryPrimitives.ReadInt32LittleEndian(edits[(2 * sizeof(uint))..]);
        if ((keep | drop | length) < 0 || length > edits.Length - EditBytes)
        {
            return false;
        }

        insert = edits.Slice(EditBytes, length);
        edits = edits[(EditBytes + length)..];
        return true;
    }
}
