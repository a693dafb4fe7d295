using System.ComponentModel;
using System.Numerics;
using System.Runtime.InteropServices;

namespace ActorPhysics.Wire.Checksums;

/// <summary>
/// The Castagnoli checksum (CRC-32C, RFC 3720 appendix B.4) that guards frames, journal records and snapshots: processors compute it in
/// hardware. <c>default</c> is the checksum of no bytes, so appending to it starts a new one.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct Crc32C(uint Value)
{
    // Three lanes fit in a page of the journal.
    private const int LaneWords = 168;

    // What each byte of the state becomes after a lane of zeros.
    private static readonly uint[] SkipTable = CreateSkipTable();

    /// <summary>The checksum of <paramref name="bytes"/>.</summary>
    public static Crc32C Of(ReadOnlySpan<byte> bytes) => default(Crc32C).Append(bytes);

    /// <summary>The checksum of everything summed so far followed by <paramref name="bytes"/>.</summary>
    public Crc32C Append(ReadOnlySpan<byte> bytes)
    {
        uint state = ~Value;
        for (; BitConverter.IsLittleEndian && bytes.Length >= 3 * LaneWords * sizeof(ulong); bytes = bytes[(3 * LaneWords * sizeof(ulong))..])
        {
            state = AppendLanes(state, MemoryMarshal.Cast<byte, ulong>(bytes));
        }

        ReadOnlySpan<ulong> words = MemoryMarshal.Cast<byte, ulong>(bytes);
        foreach (ulong word in words)
        {
            // The sum is defined over bytes in order, which is a word's little-endian reading.
            state = BitOperations.Crc32C(state, BitConverter.IsLittleEndian ? word : System.Buffers.Binary.BinaryPrimitives.ReverseEndianness(word));
        }

        foreach (byte last in bytes[(words.Length * sizeof(ulong))..])
        {
            state = BitOperations.Crc32C(state, last);
        }

        return new Crc32C(~state);
    }

    public override string ToString() => Value.ToString("x8", System.Globalization.CultureInfo.InvariantCulture);

    /// <summary>One chain of CRC instructions waits for each result. Three chains run side by side, and can be joined because the checksum is linear.</summary>
    private static uint AppendLanes(uint state, ReadOnlySpan<ulong> words)
    {
        ReadOnlySpan<ulong> first = words[..LaneWords], second = words.Slice(LaneWords, LaneWords), third = words.Slice(2 * LaneWords, LaneWords);
        (uint a, uint b, uint c) = (state, 0, 0);
        for (int i = 0; i < LaneWords; i++)
        {
            a = BitOperations.Crc32C(a, first[i]);
            b = BitOperations.Crc32C(b, second[i]);
            c = BitOperations.Crc32C(c, third[i]);
        }

        return SkipLane(SkipLane(a) ^ b) ^ c;
    }

    private static uint SkipLane(uint state) =>
        SkipTable[state & 0xFF] ^ SkipTable[0x100 | ((state >> 8) & 0xFF)] ^ SkipTable[0x200 | ((state >> 16) & 0xFF)] ^ SkipTable[0x300 | (state >> 24)];

    private static uint[] CreateSkipTable()
    {
        var table = new uint[4 * 256];
        for (int i = 0; i < table.Length; i++)
        {
            table[i] = (uint)(i % 256) << (i / 256 * 8);
            for (int word = 0; word < LaneWords; word++)
            {
                table[i] = BitOperations.Crc32C(table[i], 0UL);
            }
        }

        return table;
    }
}
