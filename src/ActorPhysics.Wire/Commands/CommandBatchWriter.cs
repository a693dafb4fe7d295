using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Buffers;
using ActorPhysics.Wire.Protobuf;

namespace ActorPhysics.Wire.Commands;

/// <summary>
/// Builds an entry's payload: message CommandBatch { repeated Command commands = 1; }. Payloads are copied as they came.
/// Reused batch after batch; what it hands out is valid until <see cref="Clear"/> or <see cref="Take()"/>.
/// </summary>
[Experimental("APINTERNAL")]
public sealed class CommandBatchWriter
{
    internal const int CommandField = 1;
    private const int InitialBytes = 512;

    private readonly PooledBuffer _bytes = new(InitialBytes, maxBytes: Array.MaxLength);

    /// <summary>The number of commands in the batch.</summary>
    public int Count { get; private set; }
    public int ByteCount => _bytes.Count;
    public ReadOnlyMemory<byte> WrittenMemory => _bytes.WrittenMemory;
    public ReadOnlySpan<byte> WrittenSpan => _bytes.WrittenSpan;

    /// <summary>What a command of that length adds to the batch, in bytes.</summary>
    public static int CostBytes(int encodedCommandBytes) => ProtoSize.Delimited(CommandField, encodedCommandBytes);

    /// <summary>Appends a command that <see cref="CommandView.TryRead"/> has accepted, and returns its ordinal.</summary>
    public EntryOrdinal Add(ReadOnlySpan<byte> encodedCommand)
    {
        int cost = CostBytes(encodedCommand.Length);
        var writer = new ProtoWriter(_bytes.GetSpan(cost));
        writer.PresentBytes(CommandField, encodedCommand);
        _bytes.Advance(cost);
        return new EntryOrdinal((uint)Count++);
    }

    /// <summary>Encodes and appends a command, and returns its ordinal.</summary>
    public EntryOrdinal Add(in CommandView command)
    {
        ProtoEncoding.AppendField<Requests.StructEncoders, CommandView>(_bytes, CommandField, command);
        return new EntryOrdinal((uint)Count++);
    }

    /// <summary>Empties the batch and keeps its room.</summary>
    public void Clear()
    {
        _bytes.Clear();
        Count = 0;
    }

    /// <summary>The batch in an array of its own, for as long as the log lives. The writer is empty then, and holds no memory.</summary>
    public byte[] Take()
    {
        byte[] batch = LogMemory.Allocate(_bytes.Count);
        _bytes.WrittenSpan.CopyTo(batch);
        _bytes.Dispose();
        Count = 0;
        return batch;
    }

    /// <summary>As <see cref="Take()"/>, with a <see cref="LoggedDigests"/> in front of the first command's fields.</summary>
    internal byte[] Take(ReadOnlySpan<byte> digests)
    {
        var commands = new ProtoReader(_bytes.WrittenSpan);
        int first = commands.Next(out _) ? commands.Bytes().Length : throw new InvalidOperationException("An empty batch cannot carry digests.");
        ReadOnlySpan<byte> fromFirstField = _bytes.WrittenSpan[(commands.Position - first)..];
        int longer = first + ProtoSize.Delimited(LoggedDigests.Field, digests.Length);
        byte[] batch = LogMemory.Allocate(CostBytes(longer) + fromFirstField.Length - first);
        var writer = new ProtoWriter(batch);
        writer.Delimiter(CommandField, longer);
        writer.PresentBytes(LoggedDigests.Field, digests);
        fromFirstField.CopyTo(batch.AsSpan(writer.Position));
        _bytes.Dispose();
        Count = 0;
        return batch;
    }

    /// <summary>Makes room for so many bytes at once, instead of growing towards them.</summary>
    public void Expect(int bytes) => _bytes.GetSpan(bytes);
}
