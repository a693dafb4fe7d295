using System.Diagnostics.CodeAnalysis;
using System.Numerics;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics.X86;

namespace ActorPhysics.Wire.Checksums;

/// <summary>
/// The Castagnoli checksum (CRC-32C, RFC 3720 appendix B.4) that guards frames, journal records and snapshots: processors compute it in
/// hardware. <c>default</c> is the checksum of no bytes, so appending to it starts a new one.
/// </summary>
[Experimental("APINTERNAL")]
public readonly record struct Crc32C(uint Value)
{
    // Three lanes fit in a page of the journal.
    private const int LaneWords = 168;

    // What each byte of the state becomes after a lane of zeros.
    private static readonly uint[] SkipTable = CreateSkipTable();

    /// <summary>Adds one word. Native AOT would compile a test of the processor into every call of <see cref="BitOperations"/>, so the choice is made outside the loops.</summary>
    private interface IStep
    {
        static abstract uint Add(uint state, ulong word);
    }

    /// <summary>The checksum of <paramref name="bytes"/>.</summary>
    public static Crc32C Of(ReadOnlySpan<byte> bytes) => default(Crc32C).Append(bytes);

    /// <summary>The checksum of everything summed so far followed by <paramref name="bytes"/>.</summary>
    public Crc32C Append(ReadOnlySpan<byte> bytes) => new(~(Sse42.X64.IsSupported ? Append<X64Step>(~Value, bytes) : Append<PortableStep>(~Value, bytes)));

    public override string ToString() => Value.ToString("x8", System.Globalization.CultureInfo.InvariantCulture);

    private static uint Append<TStep>(uint state, ReadOnlySpan<byte> bytes)
        where TStep : struct, IStep
    {
        for (; BitConverter.IsLittleEndian && bytes.Length >= 3 * LaneWords * sizeof(ulong); bytes = bytes[(3 * LaneWords * sizeof(ulong))..])
        {
            state = AppendLanes<TStep>(state, MemoryMarshal.Cast<byte, ulong>(bytes));
        }

        ReadOnlySpan<ulong> words = MemoryMarshal.Cast<byte, ulong>(bytes);
        foreach (ulong word in words)
        {
            // The sum is defined over bytes in order, which is a word's little-endian reading.
            state = TStep.Add(state, BitConverter.IsLittleEndian ? word : System.Buffers.Binary.BinaryPrimitives.ReverseEndianness(word));
        }

        foreach (byte last in bytes[(words.Length * sizeof(ulong))..])
        {
            state = BitOperations.Crc32C(state, last);
        }

        return state;
    }

    /// <summary>One chain of CRC instructions waits for each result. Three chains run side by side, and can be joined because the checksum is linear.</summary>
    private static uint AppendLanes<TStep>(uint state, ReadOnlySpan<ulong> words)
        where TStep : struct, IStep
    {
        ReadOnlySpan<ulong> first = words[..LaneWords], second = words.Slice(LaneWords, LaneWords), third = words.Slice(2 * LaneWords, LaneWords);
        (uint a, uint b, uint c) = (state, 0, 0);
        for (int i = 0; i < LaneWords; i++)
        {
            a = TStep.Add(a, first[i]);
            b = TStep.Add(b, second[i]);
            c = TStep.Add(c, third[i]);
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

    private readonly struct X64Step : IStep
    {
        public static uint Add(uint state, ulong word) => (uint)Sse42.X64.Crc32(state, word);
    }

    private readonly struct PortableStep : IStep
    {
        public static uint Add(uint state, ulong word) => BitOperations.Crc32C(state, word);
    }
}
