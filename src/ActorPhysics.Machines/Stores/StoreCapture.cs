using System.Buffers.Binary;
using ActorPhysics.Actors.StateMachines;

namespace ActorPhysics.Machines.Stores;

/// <summary>A capture of a store and of nothing else, so that a checkpoint may take its place.</summary>
internal interface IStoreCapture : IStateCapture;

/// <summary>Entries in ascending order, little-endian: <c>(i32 key length, i32 value length, key, value)* i32 -1, i32 0</c>.</summary>
internal sealed class StoreCapture(StateStore frozen, byte[] from, byte[] to, Func<ReadOnlySpan<byte>, bool>? includes) : IStoreCapture
{
    private const int HeadBytes = 2 * sizeof(int);
    private const int End = -1;

    public void WriteTo(Stream output)
    {
        ForEach((key, value) =>
        {
            WriteHead(output, key.Length, value.Length);
            output.Write(key);
            output.Write(value);
        });
        WriteHead(output, End, 0);
    }

    public void ForEach(Action<ReadOnlySpan<byte>, ReadOnlySpan<byte>> each)
    {
        for (StoreCursor cursor = frozen.Scan(from, to); cursor.MoveNext();)
        {
            if (includes?.Invoke(cursor.Key) ?? true)
            {
                each(cursor.Key, cursor.Value);
            }
        }
    }

    public void Dispose() => frozen.Release();

    public static void Read(Stream input, Action<ReadOnlySpan<byte>, ReadOnlySpan<byte>> each)
    {
        byte[] buffer = new byte[256];
        while (true)
        {
            ReadOnlySpan<byte> head = Next(input, HeadBytes, ref buffer);
            (int keyBytes, int valueBytes) = (BinaryPrimitives.ReadInt32LittleEndian(head), BinaryPrimitives.ReadInt32LittleEndian(head[sizeof(int)..]));
            if (keyBytes == End)
            {
                return;
            }

            if (keyBytes is < 0 or > StateStore.MaxKeyBytes || valueBytes is < 0 or > StateStore.MaxValueBytes)
            {
                throw new InvalidDataException("A captured key or value has an impossible length.");
            }

            ReadOnlySpan<byte> entry = Next(input, keyBytes + valueBytes, ref buffer);
            each(entry[..keyBytes], entry[keyBytes..]);
        }
    }

    /// <summary>Reads exactly so many bytes into the buffer, which grows if it must.</summary>
    public static ReadOnlySpan<byte> Next(Stream input, int bytes, scoped ref byte[] buffer)
    {
        buffer = buffer.Length < bytes ? new byte[bytes] : buffer;
        Span<byte> read = buffer.AsSpan(0, bytes);
        return input.ReadAtLeast(read, bytes, throwOnEndOfStream: false) == bytes ? read : throw new InvalidDataException("The captured entries end too early.");
    }

    private static void WriteHead(Stream output, int keyBytes, int valueBytes)
    {
        Span<byte> head = stackalloc byte[HeadBytes];
        BinaryPrimitives.WriteInt32LittleEndian(head, keyBytes);
        BinaryPrimitives.WriteInt32LittleEndian(head[sizeof(int)..], valueBytes);
        output.Write(head);
    }
}
