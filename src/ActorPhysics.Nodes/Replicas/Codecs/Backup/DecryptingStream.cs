namespace ActorPhysics.Nodes.Replicas.Codecs.Backup;

/// <summary>
/// Reads what <see cref="EncryptingStream"/> wrote, from any position. It gives out only authenticated bytes, and ends only at the true end.
/// Anything else throws <see cref="InvalidDataException"/>.
/// </summary>
/// <param name="input">Must be able to seek. It is disposed with this stream.</param>
/// <param name="subject">What errors call it, as the start of a sentence.</param>
internal sealed class DecryptingStream(Stream input, BackupKeys keys, string context, string subject) : Stream
{
    private readonly SegmentCipher _cipher = SegmentCipher.Open(input, keys, context, subject);
    private readonly long _storedBytes = input.Length - SegmentCipher.HeaderBytes;
    private readonly byte[] _segment = new byte[SegmentCipher.StoredBytes];
    private long? _loaded;

    public BackupKey Key => _cipher.Key;

    public override bool CanRead => true;

    public override bool CanSeek => true;

    public override bool CanWrite => false;

    public override long Length =>
        (LastSegment * SegmentCipher.PlainBytes) + Math.Max(0, (_storedBytes % SegmentCipher.StoredBytes) - SegmentCipher.TagBytes);

    public override long Position { get; set; }

    private long LastSegment => _storedBytes / SegmentCipher.StoredBytes;

    public override int Read(Span<byte> buffer)
    {
        long position = Math.Min(Position, Length);
        ReadOnlySpan<byte> rest = Load(position / SegmentCipher.PlainBytes)[(int)(position % SegmentCipher.PlainBytes)..];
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
        _cipher.Dispose();
        input.Dispose();
        base.Dispose(disposing);
    }

    private ReadOnlySpan<byte> Load(long number)
    {
        long start = number * SegmentCipher.StoredBytes;
        Span<byte> segment = _segment.AsSpan(0, (int)Math.Min(_segment.Length, _storedBytes - start));
        if (_loaded != number)
        {
            _loaded = null;
            input.Position = SegmentCipher.HeaderBytes + start;
            input.ReadExactly(segment);
            if (!_cipher.TryDecrypt(number, isLast: number == LastSegment, segment))
            {
                throw new InvalidDataException($"{subject} is damaged: it was changed or cut off after its encryption.");
            }

            _loaded = number;
        }

        return segment[..^SegmentCipher.TagBytes];
    }
}
