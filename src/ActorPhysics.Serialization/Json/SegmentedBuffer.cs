using System.Buffers;

namespace ActorPhysics.Serialization.Json;

/// <summary>A buffer that grows without copying and may exceed the 2 GiB of an array.</summary>
public sealed class SegmentedBuffer : IBufferWriter<byte>
{
    private const int LongestSegmentBytes = 64 * 1024;

    private readonly Segment _first = new(512, 0);
    private Segment _last;

    internal SegmentedBuffer() => _last = _first;

    internal ReadOnlySequence<byte> Written => new(_first, 0, _last, _last.Memory.Length);

    public static ReadOnlySequence<byte> ReadAll(Stream input)
    {
        var buffer = new SegmentedBuffer();
        while (input.Read(buffer.GetSpan()) is var read and > 0)
        {
            buffer.Advance(read);
        }

        return buffer.Written;
    }

    public void Advance(int count) => _last.Advance(count);

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        if (_last.Free.Length < Math.Max(sizeHint, 1))
        {
            _last = _last.Append(Math.Max(sizeHint, (int)Math.Min(Written.Length, LongestSegmentBytes)));
        }

        return _last.Free;
    }

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    private sealed class Segment : ReadOnlySequenceSegment<byte>
    {
        private readonly byte[] _bytes;

        public Segment(int capacity, long offset) => (_bytes, RunningIndex) = (new byte[capacity], offset);

        public Memory<byte> Free => _bytes.AsMemory(Memory.Length);

        public void Advance(int count) => Memory = _bytes.AsMemory(0, Memory.Length + count);

        public Segment Append(int capacity)
        {
            var next = new Segment(capacity, RunningIndex + Memory.Length);
            Next = next;
            return next;
        }
    }
}
