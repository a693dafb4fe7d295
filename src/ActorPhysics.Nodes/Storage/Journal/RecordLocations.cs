namespace ActorPhysics.Nodes.Storage.Journal;

/// <summary>
/// Where a stream's records lie, by sequence. A record usually starts where the previous one ends, so blocks of them are packed as differences, in about
/// four bytes per record. The two blocks used last stay unpacked. For one thread.
/// </summary>
internal sealed class RecordLocations
{
    private const int BlockSize = 64;
    private const int MaxPackedBytes = 3 * 10;

    private readonly Dictionary<ulong, byte[]> _packed = [];
    private Block? _newer;
    private Block? _older;

    /// <summary><c>default</c> if there is no such record: segments count from 1.</summary>
    public RecordLocation this[ulong sequence]
    {
        get => Open(sequence / BlockSize).Locations[sequence % BlockSize];
        set
        {
            Block block = Open(sequence / BlockSize);
            block.Locations[sequence % BlockSize] = value;
            block.IsChanged = true;
        }
    }

    public void Remove(ulong sequence) => this[sequence] = default;

    private Block Open(ulong number)
    {
        if (_newer?.Number == number)
        {
            return _newer;
        }

        (_newer, _older) = (_older ?? new Block(), _newer);
        if (_newer.Number != number)
        {
            if (_newer.IsChanged)
            {
                Pack(_newer);
            }

            (_newer.Number, _newer.IsChanged) = (number, false);
            Unpack(_packed.GetValueOrDefault(number), _newer.Locations);
        }

        return _newer;
    }

    /// <summary>Per record: its size with a flag, then its place only if the flag says that it does not follow the previous record.</summary>
    private void Pack(Block block)
    {
        if (!block.Locations.AsSpan().ContainsAnyExcept(default(RecordLocation)))
        {
            _packed.Remove(block.Number);
            return;
        }

        Span<byte> bytes = stackalloc byte[BlockSize * MaxPackedBytes];
        int length = 0;
        RecordLocation previous = default;
        foreach (RecordLocation location in block.Locations)
        {
            (ulong segments, uint gap) = unchecked((location.Segment - previous.Segment, location.OffsetBytes - EndOf(previous)));
            bool jumps = segments != 0 || gap != 0;
            Write(bytes, ref length, ((ulong)location.PayloadBytes << 1) | (jumps ? 1UL : 0));
            if (jumps)
            {
                Write(bytes, ref length, segments);
                Write(bytes, ref length, gap);
            }

            previous = location;
        }

        _packed[block.Number] = bytes[..length].ToArray();
    }

    private static void Unpack(ReadOnlySpan<byte> bytes, RecordLocation[] locations)
    {
        Array.Clear(locations);
        RecordLocation previous = default;
        for (int i = 0, at = 0; at < bytes.Length; i++)
        {
            ulong size = Read(bytes, ref at);
            (ulong segments, ulong gap) = (size & 1) == 0 ? (0UL, 0UL) : (Read(bytes, ref at), Read(bytes, ref at));
            previous = locations[i] = unchecked(new RecordLocation(previous.Segment + segments, EndOf(previous) + (uint)gap, (int)(size >> 1)));
        }
    }

    private static uint EndOf(RecordLocation location) => location.OffsetBytes + (uint)location.SizeBytes;

    private static void Write(Span<byte> bytes, ref int at, ulong value)
    {
        for (; value >= 0x80; value >>= 7)
        {
            bytes[at++] = (byte)((value & 0x7F) | 0x80);
        }

        bytes[at++] = (byte)value;
    }

    private static ulong Read(ReadOnlySpan<byte> bytes, ref int at)
    {
        ulong value = 0;
        for (int shift = 0; ; shift += 7)
        {
            value |= (bytes[at] & 0x7FUL) << shift;
            if (bytes[at++] < 0x80)
            {
                return value;
            }
        }
    }

    private sealed class Block
    {
        public ulong Number { get; set; } = ulong.MaxValue;

        public bool IsChanged { get; set; }

        public RecordLocation[] Locations { get; } = new RecordLocation[BlockSize];
    }
}
