using System.Buffers.Binary;
using System.Globalization;
using System.IO.Hashing;

namespace ActorPhysics.Machines.Snapshots;

/// <summary>A stream whose bytes need not be kept in memory by who may want them later.</summary>
internal interface IKeepableStream
{
    /// <summary>What the stream has from an offset on, to be read at any time; null where that would keep it in memory, or is not worth an open file.</summary>
    ISnapshotContent? Keep(long fromBytes);
}

/// <summary>Writes to a stream and hashes what it writes.</summary>
internal sealed class HashingWriter(Stream output)
{
    private XxHash3 _hash = new();

    public void Write(ReadOnlySpan<byte> bytes)
    {
        _hash.Append(bytes);
        output.Write(bytes);
    }

    public void UInt32(uint value)
    {
        Span<byte> bytes = stackalloc byte[sizeof(uint)];
        BinaryPrimitives.WriteUInt32LittleEndian(bytes, value);
        Write(bytes);
    }

    public void Section(ReadOnlySpan<byte> bytes)
    {
        UInt32((uint)bytes.Length);
        Write(bytes);
    }

    /// <summary>Writes the hash of everything since the start or <see cref="Restart"/>, which is not hashed itself.</summary>
    public ulong WriteHash()
    {
        ulong hash = _hash.GetCurrentHashAsUInt64();
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, hash);
        output.Write(bytes);
        return hash;
    }

    public void Restart(ulong seed) => _hash = new XxHash3((long)seed);
}

/// <summary>The reading side of <see cref="HashingWriter"/>; lengths are bounded before anything is allocated for them.</summary>
internal sealed class HashingReader(Stream input)
{
    private XxHash3 _hash = new();
    private byte[] _section = [];

    /// <summary>How much of the stream has been read.</summary>
    public long Position { get; private set; }

    /// <exception cref="InvalidDataException">The stream ends before.</exception>
    public void Read(Span<byte> bytes)
    {
        ReadUnhashed(bytes);
        _hash.Append(bytes);
    }

    public uint UInt32()
    {
        Span<byte> bytes = stackalloc byte[sizeof(uint)];
        Read(bytes);
        return BinaryPrimitives.ReadUInt32LittleEndian(bytes);
    }

    /// <summary>A section's bytes, valid until the next section is read.</summary>
    public ReadOnlyMemory<byte> Section(int maximumBytes)
    {
        uint length = UInt32();
        if (length > (uint)maximumBytes)
        {
            throw new InvalidDataException(string.Create(CultureInfo.InvariantCulture, $"A section of {length} bytes exceeds the limit of {maximumBytes}."));
        }

        // Grown as bytes arrive: a damaged length must not allocate what the stream does not hold (the hash is checked only at the end).
        const int StepBytes = 1024 * 1024;
        int read = 0;
        while (read < length)
        {
            int next = (int)Math.Min(length - read, StepBytes);
            if (_section.Length < read + next)
            {
                Array.Resize(ref _section, (int)Math.Min(length, Math.Max(read + next, 2L * _section.Length)));
            }

            Read(_section.AsSpan(read, next));
            read += next;
        }

        return _section.AsMemory(0, read);
    }

    /// <summary>Compares the hash that follows in the stream with that of everything read since the start or <see cref="Restart"/>.</summary>
    public ulong CheckHash(string what)
    {
        ulong hash = _hash.GetCurrentHashAsUInt64();
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        ReadUnhashed(bytes);
        if (BinaryPrimitives.ReadUInt64LittleEndian(bytes) != hash)
        {
            throw new InvalidDataException($"The snapshot's {what} does not match its hash.");
        }

        return hash;
    }

    public void Restart(ulong seed) => _hash = new XxHash3((long)seed);

    public ISnapshotContent? Keep(long fromBytes) => (input as IKeepableStream)?.Keep(fromBytes);

    private void ReadUnhashed(Span<byte> bytes)
    {
        if (input.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false) < bytes.Length)
        {
            throw new InvalidDataException("The snapshot ends too early.");
        }

        Position += bytes.Length;
    }
}

/// <summary>Frames a machine's bytes in chunks; the empty chunk of <see cref="Complete"/> ends them.</summary>
internal sealed class ChunkWriteStream(HashingWriter output) : ForwardStream(FileAccess.Write)
{
    public static void WriteAll(HashingWriter output, Action<Stream> write)
    {
        using var chunks = new ChunkWriteStream(output);
        write(chunks);
        chunks.Complete();
    }

    public const int ChunkBytes = 64 * 1024;

    private readonly byte[] _chunk = new byte[ChunkBytes];
    private int _filled;

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        while (!buffer.IsEmpty)
        {
            int taken = Math.Min(buffer.Length, ChunkBytes - _filled);
            buffer[..taken].CopyTo(_chunk.AsSpan(_filled));
            _filled += taken;
            buffer = buffer[taken..];
            if (_filled == ChunkBytes)
            {
                WriteChunk();
            }
        }
    }

    /// <summary>Does nothing: where chunks end must depend on the bytes alone, not on when a machine flushes, or equal states hash differently.</summary>

    public void Complete()
    {
        WriteChunk();
        output.UInt32(0);
    }

    private void WriteChunk()
    {
        if (_filled > 0)
        {
            output.Section(_chunk.AsSpan(0, _filled));
            _filled = 0;
        }
    }
}

/// <summary>Yields the bytes that a <see cref="ChunkWriteStream"/> framed, and ends where they end.</summary>
internal sealed class ChunkReadStream(HashingReader input) : ForwardStream(FileAccess.Read), IKeepableStream
{
    private readonly long _start = input.Position;
    private ReadOnlyMemory<byte> _chunk;
    private bool _ended;

    public ISnapshotContent? Keep(long fromBytes) => input.Keep(_start) is { } framed ? new Unframed(framed, fromBytes) : null;

    public override int Read(Span<byte> buffer)
    {
        if (buffer.IsEmpty || AtEnd())
        {
            return 0;
        }

        int taken = Math.Min(buffer.Length, _chunk.Length);
        _chunk.Span[..taken].CopyTo(buffer);
        _chunk = _chunk[taken..];
        return taken;
    }

    /// <summary>Whether everything was read; reads the next chunk's header if that is what it takes to know.</summary>
    public bool AtEnd()
    {
        if (_chunk.IsEmpty && !_ended)
        {
            _chunk = input.Section(ChunkWriteStream.ChunkBytes);
            _ended = _chunk.IsEmpty;
        }

        return _ended;
    }

    /// <summary>The machine's bytes without their frames: all chunks but the last are full, so an offset tells the chunk.</summary>
    private sealed class Unframed(ISnapshotContent framed, long start) : ISnapshotContent
    {
        public void Read(long offsetBytes, Span<byte> destination)
        {
            for (long from = start + offsetBytes; !destination.IsEmpty;)
            {
                long chunk = from / ChunkWriteStream.ChunkBytes;
                int skip = (int)(from % ChunkWriteStream.ChunkBytes);
                Span<byte> part = destination[..Math.Min(destination.Length, ChunkWriteStream.ChunkBytes - skip)];
                framed.Read((chunk * (ChunkWriteStream.ChunkBytes + sizeof(uint))) + sizeof(uint) + skip, part);
                from += part.Length;
                destination = destination[part.Length..];
            }
        }
    }
}
