using System.Buffers;

namespace ActorPhysics.Serialization;

/// <summary>The buffer in which this thread writes one document. A converter that writes another meanwhile gets its own.</summary>
internal sealed class ScratchBuffer : IBufferWriter<byte>, IDisposable
{
    private const int LongestKeptBytes = 512 * 1024;

    [ThreadStatic]
    private static ScratchBuffer? _idle;

    private readonly ArrayBufferWriter<byte> _bytes = new();

    public ReadOnlySpan<byte> WrittenSpan => _bytes.WrittenSpan;

    /// <summary>Whether a write was refused because of <see cref="PayloadLimits.MaxBytes"/>.</summary>
    public bool HasOverflowed { get; private set; }

    public static ScratchBuffer Rent() => Interlocked.Exchange(ref _idle, null) ?? new();

    public void Advance(int count) => _bytes.Advance(count);

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        HasOverflowed |= sizeHint > PayloadLimits.MaxBytes - _bytes.WrittenCount;
        return HasOverflowed ? throw PayloadLimits.TooLarge() : _bytes.GetMemory(sizeHint);
    }

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public void Clear() => _bytes.ResetWrittenCount();

    public void Dispose()
    {
        Clear();
        _idle = _bytes.Capacity <= LongestKeptBytes && !HasOverflowed ? this : null;
    }
}
