using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Progress;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Progress;

/// <summary>What a leader has of the newest attempt at one call.</summary>
internal sealed class ReportedCall(ProgressSource source, PieceBuffers.Buffer buffer)
{
    public uint Id { get; } = IdOf(source.Number);

    public ProgressSource Source => source;

    public PieceBuffers.Buffer Buffer => buffer;

    /// <summary>Whether the buffer has the attempt's last piece.</summary>
    public bool IsComplete { get; set; }

    /// <summary>Whether no further report is taken.</summary>
    public bool IsDismissed { get; set; }

    /// <summary>Since when the call is known to have left the store; null while it is pending.</summary>
    public MonotonicTime? SettledAt { get; set; }

    /// <summary>Whether no further piece of this attempt can come.</summary>
    public bool IsFinal => IsComplete || IsDismissed;

    /// <summary>Fibonacci hashing, which keeps close numbers apart. It is never 0.</summary>
    public static uint IdOf(ulong number) => Math.Max(1, (uint)(unchecked(number * 0x9E3779B97F4A7C15) >> 32));

    /// <summary>Two leaders can give unlogged attempts the same number. Only those of different shards are compared by their clocks.</summary>
    public bool IsOlderThan(ProgressSource other)
    {
        if (source.Attempt != other.Attempt)
        {
            return source.Attempt < other.Attempt;
        }

        bool areInOneLog = source.Group == other.Group && source.AppliedIndex != other.AppliedIndex;
        return areInOneLog ? source.AppliedIndex < other.AppliedIndex : source.BeganAt <= other.BeganAt;
    }

    /// <summary>Takes the pieces that follow those in the buffer. A report may come twice, or be ahead of a new leader.</summary>
    public void Append(ReportProgress report)
    {
        if (report.Offset > buffer.End && report.IsOldest)
        {
            buffer.SkipTo(report.Offset);
        }

        long known = buffer.End - report.Offset;
        if (known >= 0 && known <= report.Pieces.Length)
        {
            buffer.Append(report.Pieces.Span[(int)known..]);
            IsComplete |= report.IsLast;
        }
    }
}
