using ActorPhysics.Machines.Snapshots;
using ActorPhysics.Nodes.Replicas.Ports;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>A snapshot being written, as a stream.</summary>
/// <param name="rest">Called after each quarter of a mebibyte, for who is in no hurry.</param>
internal sealed class SnapshotOutput(ISnapshotWriter writer, Action? rest = null) : ForwardStream(FileAccess.Write)
{
    // Who wants the processor meanwhile waits for about a millisecond.
    private const int RestEveryBytes = 256 * 1024;

    private long _restAt = RestEveryBytes;

    public override long Length => writer.LengthBytes;

    public override long Position
    {
        get => writer.LengthBytes;
        set => throw new NotSupportedException();
    }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        writer.Write(buffer);
        if (writer.LengthBytes >= _restAt)
        {
            _restAt = writer.LengthBytes + RestEveryBytes;
            rest?.Invoke();
        }
    }

    public override void Flush()
    {
        // Durability comes with the writer's Complete, once, for the whole.
    }
}

/// <summary>A snapshot as a stream from its beginning. It does not own the reader.</summary>
internal sealed class SnapshotInput(ISnapshotReader reader) : Stream, IKeepableStream
{
    // Readers verify whole chunks: what restores in small pieces should not pay for one each time.
    private const int BufferBytes = 256 * 1024;

    // A node may have thousands of groups with small states, and not as many open files.
    private const int LeastKeptBytes = 1024 * 1024;

    private readonly byte[] _buffer = new byte[Math.Min(BufferBytes, reader.LengthBytes)];
    private int _filled;
    private int _taken;
    private long _filledThrough;

    public override bool CanRead => true;
    public override bool CanSeek => false;
    public override bool CanWrite => false;
    public override long Length => reader.LengthBytes;

    public override long Position
    {
        get => _filledThrough - (_filled - _taken);
        set => throw new NotSupportedException();
    }

    public ISnapshotContent? Keep(long fromBytes) =>
        reader.LengthBytes >= LeastKeptBytes && reader.Keep() is { } content ? new LaterContent(content, fromBytes) : null;

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override int Read(Span<byte> buffer)
    {
        if (_taken == _filled)
        {
            _filled = reader.Read(_filledThrough, _buffer);
            _filledThrough += _filled;
            _taken = 0;
        }

        int read = Math.Min(buffer.Length, _filled - _taken);
        _buffer.AsSpan(_taken, read).CopyTo(buffer);
        _taken += read;
        return read;
    }

    public override void Flush()
    {
        // Nothing is written here.
    }

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();
    public override void SetLength(long value) => throw new NotSupportedException();
    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    private sealed class LaterContent(ISnapshotContent whole, long start) : ISnapshotContent
    {
        public void Read(long offsetBytes, Span<byte> destination) => whole.Read(start + offsetBytes, destination);
    }
}
