using System.Buffers;
using System.Text.Json;

namespace ActorPhysics.Serialization.Json;

/// <summary>The buffer in which this thread writes one document. A converter that writes another meanwhile gets its own.</summary>
internal sealed class ScratchBuffer : IBufferWriter<byte>, IDisposable
{
    private const int LongestKeptBytes = 512 * 1024;

    [ThreadStatic]
    private static ScratchBuffer? _idle;

    private readonly ArrayBufferWriter<byte> _bytes = new();
    private Utf8JsonWriter? _writer;
    private int _writerDepth;
    private Utf8JsonWriter? _uncheckedWriter;

    public ReadOnlySpan<byte> WrittenSpan => _bytes.WrittenSpan;

    /// <summary>Whether a write was refused because of <see cref="PayloadLimits.MaxBytes"/>.</summary>
    public bool HasOverflowed { get; private set; }

    public static ScratchBuffer Rent() => Interlocked.Exchange(ref _idle, null) ?? new();

    /// <summary>Call <see cref="Finish"/> when the document is written.</summary>
    public Utf8JsonWriter TakeWriter(int maxDepth)
    {
        Utf8JsonWriter? last = _writerDepth == maxDepth ? _writer : null;
        _writer = null;
        _writerDepth = maxDepth;
        return last ?? new(this, new JsonWriterOptions { MaxDepth = maxDepth });
    }

    /// <summary>Only a writer that gets here serves again, so a converter that fails cannot spoil another document.</summary>
    public void Finish(Utf8JsonWriter writer)
    {
        writer.Flush();
        writer.Reset();
        _writer = writer;
    }

    /// <summary>For our own converters only. Flush it, and do not dispose of it.</summary>
    public Utf8JsonWriter UncheckedWriter()
    {
        _uncheckedWriter?.Reset();
        return _uncheckedWriter ??= new(this, new JsonWriterOptions { SkipValidation = true });
    }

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
