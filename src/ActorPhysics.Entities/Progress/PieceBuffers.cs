using Google.Protobuf;

namespace ActorPhysics.Entities.Progress;

/// <summary>Buffers that share a limit. When they reach it, the large ones lose their oldest pieces. Thread-safe.</summary>
internal sealed class PieceBuffers(int maxBytes = 64 * 1024 * 1024)
{
    public const int MaxBytesEach = 1024 * 1024;

    private const int MaxCount = 16 * 1024;

    private readonly Lock _gate = new();
    private readonly HashSet<Buffer> _open = [];

    /// <summary>Of the arrays, with their unused room.</summary>
    public long Bytes { get; private set; }

    public bool IsFull => _open.Count >= MaxCount;

    /// <summary>Whether the buffers of ended calls should make room.</summary>
    public bool IsCrowded => _open.Count >= MaxCount / 2;

    public Buffer Open()
    {
        lock (_gate)
        {
            var buffer = new Buffer(this);
            _open.Add(buffer);
            return buffer;
        }
    }

    /// <summary>It frees a quarter, so that it runs seldom.</summary>
    private void MakeRoom()
    {
        if (Bytes <= maxBytes)
        {
            return;
        }

        int room = maxBytes / 4 * 3;
        int sharers = _open.Count;
        foreach (Buffer buffer in _open.OrderBy(each => each.Length))
        {
            buffer.Resize(Math.Min(buffer.Length, room / sharers--), spare: 0);
            room -= buffer.Length;
        }
    }

    /// <summary>The newest pieces of one attempt. Invariant: it holds whole lines.</summary>
    internal sealed class Buffer(PieceBuffers owner)
    {
        private byte[] _lines = [];

        /// <summary>The offset after the last piece.</summary>
        public long End { get; private set; }

        public int Length { get; private set; }

        public void Append(ReadOnlySpan<byte> lines)
        {
            lock (owner._gate)
            {
                if (Length + lines.Length > _lines.Length)
                {
                    int kept = Length + lines.Length <= MaxBytesEach ? Length : MaxBytesEach / 4 * 3;
                    Resize(kept, Math.Min(lines.Length + (kept / 2), MaxBytesEach - kept));
                }

                lines.CopyTo(_lines.AsSpan(Length));
                Length += lines.Length;
                End += lines.Length;
                owner.MakeRoom();
            }
        }

        /// <summary>Drops all pieces, and goes on at a later offset.</summary>
        public void SkipTo(long offset)
        {
            lock (owner._gate)
            {
                Resize(kept: 0, spare: 0);
                End = offset;
            }
        }

        /// <summary>Reads from the first piece that is kept at or after an offset, through the piece that reaches a size.</summary>
        public PieceSlice Read(long from, int bytes)
        {
            lock (owner._gate)
            {
                if (from > End)
                {
                    return new PieceSlice(from, ByteString.Empty, IsOldest: false);
                }

                long start = End - Length;
                int first = LineAt((int)(Math.Max(from, start) - start));
                int end = LineAt(Math.Min(first + bytes, Length));
                return new PieceSlice(start + first, ByteString.CopyFrom(_lines, first, end - first), IsOldest: first == 0);
            }
        }

        /// <summary>Nothing may be appended afterwards.</summary>
        public void Release()
        {
            lock (owner._gate)
            {
                Resize(kept: 0, spare: 0);
                owner._open.Remove(this);
            }
        }

        /// <summary>Keeps the newest lines that fit. Call it under the gate.</summary>
        public void Resize(int kept, int spare)
        {
            ReadOnlySpan<byte> newest = _lines.AsSpan(LineAt(Length - kept)..Length);
            byte[] resized = new byte[newest.Length + spare];
            newest.CopyTo(resized);
            owner.Bytes += resized.Length - _lines.Length;
            _lines = resized;
            Length = newest.Length;
        }

        /// <summary>The first start of a line at or after an index.</summary>
        private int LineAt(int index) => index == 0 ? 0 : index + _lines.AsSpan(index - 1).IndexOf(PieceJson.LineEnd);
    }
}

/// <param name="IsOldest">Whether the buffer has nothing before these lines.</param>
internal readonly record struct PieceSlice(long Offset, ByteString Lines, bool IsOldest)
{
    public long End => Offset + Lines.Length;
}
