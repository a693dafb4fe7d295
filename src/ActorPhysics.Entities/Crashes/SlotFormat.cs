using System.IO.Hashing;
using System.Text;
using Google.Protobuf;
using static System.Buffers.Binary.BinaryPrimitives;

namespace ActorPhysics.Entities.Crashes;

/// <summary>
/// The file of running work. The header takes the place of slot 0. A note counts if it has the sequence of its slot's record. Sizes are in bytes.
/// <code>
/// header := "APRUN001" end:8 build:8
/// slot   := note record
/// note   := sequence:4 sign:4
/// record := checksum:4 sequence:4 sign:1 kind:1 content:2 entity-length:2 name-length:2 entity name
/// </code>
/// </summary>
internal static class SlotFormat
{
    public const int Slots = 512;
    public const int SlotBytes = 1024;
    public const int FileBytes = Slots * SlotBytes;
    public const int NoteBytes = 8;
    public const int HeaderBytes = 24;

    private const int FixedBytes = 16;

    private static ReadOnlySpan<byte> Magic => "APRUN001"u8;

    public static byte[] HeaderOf(ulong end, ulong build)
    {
        byte[] header = new byte[HeaderBytes];
        Magic.CopyTo(header);
        WriteUInt64LittleEndian(header.AsSpan(8), end);
        WriteUInt64LittleEndian(header.AsSpan(16), build);
        return header;
    }

    /// <returns>The record's length; 0 if it does not fit.</returns>
    public static int WriteRecord(Span<byte> record, uint sequence, in Work work, Sign sign)
    {
        int nameAt = FixedBytes + work.Entity.Length;
        if (nameAt > record.Length || !Encoding.UTF8.TryGetBytes(work.Name, record[nameAt..], out int nameLength))
        {
            return 0;
        }

        WriteUInt32LittleEndian(record[4..], sequence);
        record[8] = (byte)sign;
        record[9] = (byte)work.Kind;
        WriteUInt16LittleEndian(record[10..], work.Content);
        WriteUInt16LittleEndian(record[12..], (ushort)work.Entity.Length);
        WriteUInt16LittleEndian(record[14..], (ushort)nameLength);
        work.Entity.Span.CopyTo(record[FixedBytes..]);
        WriteUInt32LittleEndian(record, ChecksumOf(record[..(nameAt + nameLength)]));
        return nameAt + nameLength;
    }

    public static void WriteNote(Span<byte> note, uint sequence, Sign sign) => WriteUInt64LittleEndian(note, sequence | ((ulong)sign << 32));

    /// <summary>What a process has left. Whatever is damaged is left out.</summary>
    public static Incident[] Read(byte[] file, long nowMs)
    {
        if (file.Length < SlotBytes || !file.AsSpan().StartsWith(Magic))
        {
            return [];
        }

        IEnumerable<(Work, Sign)> running = Enumerable.Range(1, (file.Length / SlotBytes) - 1)
            .Select(slot => ReadSlot(file.AsSpan(slot * SlotBytes, SlotBytes)))
            .OfType<(Work, Sign)>();
        return Incident.AllOf(ReadUInt64LittleEndian(file.AsSpan(8)), ReadUInt64LittleEndian(file.AsSpan(16)), running, nowMs);
    }

    private static (Work, Sign)? ReadSlot(ReadOnlySpan<byte> slot)
    {
        ReadOnlySpan<byte> record = slot[NoteBytes..];
        int nameAt = FixedBytes + ReadUInt16LittleEndian(record[12..]);
        int length = nameAt + ReadUInt16LittleEndian(record[14..]);
        if (length > record.Length || ReadUInt32LittleEndian(record) != ChecksumOf(record[..length]))
        {
            return null;
        }

        string name = Encoding.UTF8.GetString(record[nameAt..length]);
        var work = new Work((WorkKind)record[9], ByteString.CopyFrom(record[FixedBytes..nameAt]), name, ReadUInt16LittleEndian(record[10..]));
        bool isNoted = slot[..4].SequenceEqual(record[4..8]);
        return (work, (Sign)(isNoted ? slot[4] : record[8]));
    }

    private static uint ChecksumOf(ReadOnlySpan<byte> record) => (uint)XxHash3.HashToUInt64(record[4..]);
}
