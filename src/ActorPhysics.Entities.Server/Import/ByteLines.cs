namespace ActorPhysics.Entities.Server.Import;

/// <summary>Splits a stream into lines without decoding them, so that a line which is not UTF-8 can be named.</summary>
internal sealed class ByteLines(Stream input)
{
    public const int MaxLineBytes = 512 * 1024 * 1024;

    private byte[] _buffer = new byte[256 * 1024];
    private int _start;
    private int _end;
    private bool _followsCarriageReturn;

    /// <summary>The bytes of the lines that were read so far.</summary>
    public long Position { get; private set; }

    /// <summary>A line ends with LF, CR or both. Returns false at the end of the stream.</summary>
    /// <param name="line">Valid until the next call.</param>
    public bool TryRead(out ReadOnlyMemory<byte> line)
    {
        if (_followsCarriageReturn && (_start < _end || TryFill()) && _buffer[_start] == '\n')
        {
            Take(1);
        }

        int searched = 0;
        int found;
        while ((found = _buffer.AsSpan((_start + searched).._end).IndexOfAny("\r\n"u8)) < 0)
        {
            searched = _end - _start;
            if (!TryFill())
            {
                line = Take(searched);
                return searched > 0;
            }
        }

        line = Take(searched + found);
        _followsCarriageReturn = Take(1).Span[0] == '\r';
        return true;
    }

    private ReadOnlyMemory<byte> Take(int bytes)
    {
        _start += bytes;
        Position += bytes;
        return _buffer.AsMemory(_start - bytes, bytes);
    }

    private bool TryFill()
    {
        if (_end == _buffer.Length)
        {
            Span<byte> unread = _buffer.AsSpan(_start);
            _buffer = _start > 0 ? _buffer : Enlarged();
            unread.CopyTo(_buffer);
            _start = 0;
            _end = unread.Length;
        }

        int read = input.Read(_buffer.AsSpan(_end));
        _end += read;
        return read > 0;
    }

    private byte[] Enlarged() => _buffer.Length < MaxLineBytes
        ? new byte[2 * _buffer.Length]
        : throw new FormatException($"a line has more than {MaxLineBytes >> 20} MiB; the file must have one JSON object on each line");
}
