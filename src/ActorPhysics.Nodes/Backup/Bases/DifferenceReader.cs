using System.Buffers.Binary;
using System.IO.Hashing;
using ActorPhysics.Machines.Snapshots;

namespace ActorPhysics.Nodes.Backup.Bases;

/// <summary>Makes a state from what a <see cref="DifferenceWriter"/> wrote and the state in the full base.</summary>
internal static class DifferenceReader
{
    private const int ChunkBytes = ChunkWriteStream.ChunkBytes;

    /// <exception cref="InvalidDataException">The result is not the state of which the difference was taken.</exception>
    public static async IAsyncEnumerable<ReadOnlyMemory<byte>> ReadAsync(ByteSource difference, ByteSource full)
    {
        ByteSource fullRows = await StateRows.OpenAsync(full).ConfigureAwait(false);
        var hash = new XxHash3();
        using var made = new MemoryStream();
        using var rows = new ChunkWriteStream(new HashingWriter(made));
        (DifferenceStep Step, long Number) next;
        while ((next = await ReadStepAsync(difference).ConfigureAwait(false)).Step != DifferenceStep.End)
        {
            (ByteSource source, Stream target) = next.Step switch
            {
                DifferenceStep.Plain => (difference, made),
                DifferenceStep.Add or DifferenceStep.EndOfRows => (difference, rows),
                DifferenceStep.Keep => (fullRows, rows),
                DifferenceStep.Skip => (fullRows, Stream.Null),
                _ => throw new InvalidDataException("A differential base has a step that this release does not know."),
            };
            for (long left = next.Number; left > 0;)
            {
                ReadOnlyMemory<byte> some = await source.TakeAsync(Math.Min(left, ChunkBytes)).ConfigureAwait(false);
                left -= some.Length;
                target.Write(some.Span);
                if (made.Length >= ChunkBytes)
                {
                    yield return Drain(made, hash);
                }
            }

            if (next.Step == DifferenceStep.EndOfRows)
            {
                rows.Complete();
            }
        }

        byte[] last = Drain(made, hash);
        yield return hash.GetCurrentHashAsUInt64() == unchecked((ulong)next.Number)
            ? last
            : throw new InvalidDataException("A differential base does not fit its full base.");
    }

    private static async ValueTask<(DifferenceStep Step, long Number)> ReadStepAsync(ByteSource difference)
    {
        ReadOnlyMemory<byte> step = await difference.ReadAsync(DifferenceWriter.StepBytes).ConfigureAwait(false);
        return ((DifferenceStep)step.Span[0], BinaryPrimitives.ReadInt64LittleEndian(step.Span[1..]));
    }

    private static byte[] Drain(MemoryStream made, XxHash3 hash)
    {
        byte[] chunk = made.ToArray();
        made.SetLength(0);
        hash.Append(chunk);
        return chunk;
    }
}
