namespace ActorPhysics.Nodes.Replicas.Codecs.Backup;

/// <summary>Encrypts what is written to it into an empty stream, which it leaves open. <see cref="Complete"/> must follow.</summary>
/// <param name="context">See <see cref="SegmentCipher.Begin"/>.</param>
internal sealed class EncryptingStream(Stream output, BackupKey key, string context) : Stream
{
    private readonly byte[] _segment = new byte[SegmentCipher.StoredBytes];
    private SegmentCipher _cipher = SegmentCipher.Begin(output, key, context);
    private long _number;
    private int _filled;

    public override bool CanRead => false;

    /// <summary>It only goes back to its start, by <see cref="SetLength"/>. A backup does that when it breaks off.</summary>
    public override bool CanSeek => output.CanSeek;

    public override bool CanWrite => true;

    public override long Length => (_number * SegmentCipher.PlainBytes) + _filled;

    public override long Position { get => Length; set => throw new NotSupportedException(); }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        while (!buffer.IsEmpty)
        {
            int count = Math.Min(buffer.Length, SegmentCipher.PlainBytes - _filled);
            buffer[..count].CopyTo(_segment.AsSpan(_filled));
            buffer = buffer[count..];
            _filled += count;
            if (_filled == SegmentCipher.PlainBytes)
            {
                WriteSegment(isLast: false);
            }
        }
    }

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    /// <summary>Writes the last segment, which is the only short one and may be empty.</summary>
    public void Complete() => WriteSegment(isLast: true);

    /// <summary>Begins again with a new salt, because no nonce may be used twice under one key.</summary>
    public override void SetLength(long value)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(value, 0);
        output.SetLength(0);
        _cipher.Dispose();
        _cipher = SegmentCipher.Begin(output, key, context);
        _number = 0;
        _filled = 0;
    }

    public override void Flush() => output.Flush();

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        _cipher.Dispose();
        base.Dispose(disposing);
    }

    private void WriteSegment(bool isLast)
    {
        Span<byte> segment = _segment.AsSpan(0, _filled + SegmentCipher.TagBytes);
        _cipher.Encrypt(_number++, isLast, segment);
        _filled = 0;
        output.Write(segment);
    }
}
