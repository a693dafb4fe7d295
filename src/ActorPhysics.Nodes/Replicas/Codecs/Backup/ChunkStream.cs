namespace ActorPhysics.Nodes.Replicas.Codecs.Backup;

/// <summary>Reads chunks as one stream. It goes back by enumerating them again, so that they need not be kept anywhere.</summary>
internal sealed class ChunkStream(IEnumerable<ReadOnlyMemory<byte>> chunks, long length) : Stream
{
    private IEnumerator<ReadOnlyMemory<byte>> _chunks = chunks.GetEnumerator();
    private ReadOnlyMemory<byte> _chunk;
    private long _chunkStart;

    public override bool CanRead => true;

    public override bool CanSeek => true;

    public override bool CanWrite => false;

    public override long Length => length;

    public override long Position { get; set; }

    public override int Read(Span<byte> buffer)
    {
        if (Position < _chunkStart)
        {
            _chunks.Dispose();
            _chunks = chunks.GetEnumerator();
            _chunk = default;
            _chunkStart = 0;
        }

        while (Position >= _chunkStart + _chunk.Length)
        {
            if (!_chunks.MoveNext())
            {
                return 0;
            }

            _chunkStart += _chunk.Length;
            _chunk = _chunks.Current;
        }

        ReadOnlySpan<byte> rest = _chunk.Span[(int)(Position - _chunkStart)..];
        int count = Math.Min(buffer.Length, rest.Length);
        rest[..count].CopyTo(buffer);
        Position += count;
        return count;
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override long Seek(long offset, SeekOrigin origin) =>
        Position = offset + origin switch { SeekOrigin.Begin => 0, SeekOrigin.Current => Position, _ => Length };

    public override void Flush()
    {
        // Nothing is written.
    }

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        _chunks.Dispose();
        base.Dispose(disposing);
    }
}
