using System.Buffers;
using System.Buffers.Binary;
using System.Text;

namespace ActorPhysics.Peers;

/// <summary>
/// The replicated dictionary. A put is one byte for the key's length, the key in UTF-8, and the value.
/// A log entry or a snapshot is a run of puts, each after its length.
/// </summary>
internal sealed class Store
{
    // The latest put of each key. Both libraries apply one entry at a time, so it needs no lock.
    private readonly Dictionary<string, byte[]> _puts = [];

    public static byte[] Put(string key, ReadOnlySpan<byte> value) =>
        [checked((byte)Encoding.UTF8.GetByteCount(key)), .. Encoding.UTF8.GetBytes(key), .. value];

    public static bool IsPut(ReadOnlySpan<byte> bytes) => bytes.Length > 0 && bytes[0] < bytes.Length;

    public static byte[] Pack(IReadOnlyCollection<byte[]> puts)
    {
        byte[] packed = new byte[puts.Sum(put => sizeof(int) + put.Length)];
        Span<byte> rest = packed;
        foreach (byte[] put in puts)
        {
            BinaryPrimitives.WriteInt32LittleEndian(rest, put.Length);
            put.CopyTo(rest[sizeof(int)..]);
            rest = rest[(sizeof(int) + put.Length)..];
        }

        return packed;
    }

    public void Apply(ReadOnlySequence<byte> packed)
    {
        SequenceReader<byte> reader = new(packed);
        while (reader.TryReadLittleEndian(out int length) && reader.TryReadExact(length, out ReadOnlySequence<byte> bytes))
        {
            byte[] put = bytes.ToArray();
            _puts[Encoding.UTF8.GetString(put, 1, put[0])] = put;
        }
    }

    public byte[] Snapshot() => Pack(_puts.Values);

    public void Restore(byte[] snapshot)
    {
        _puts.Clear();
        Apply(new(snapshot));
    }
}
