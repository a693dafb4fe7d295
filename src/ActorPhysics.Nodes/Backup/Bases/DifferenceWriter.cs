using System.Buffers;
using System.Buffers.Binary;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Nodes.Backup.Bases;

/// <summary>The steps of a difference. Each is its byte and a little-endian i64, which is a length unless it says otherwise.</summary>
internal enum DifferenceStep : byte
{
    /// <summary>Bytes of the state follow, from before or after its rows.</summary>
    Plain = 1,

    /// <summary>Bytes of new or changed rows follow.</summary>
    Add = 2,

    /// <summary>The full base's next rows are unchanged.</summary>
    Keep = 3,

    /// <summary>The full base's next rows are gone, or replaced.</summary>
    Skip = 4,

    EndOfRows = 5,

    /// <summary>Its number is the XXH3 of the whole state.</summary>
    End = 6,
}

/// <summary>Writes how a state differs from the one in the full base. Both have their rows in order, so one pass will do.</summary>
internal sealed class DifferenceWriter(BackupWriter output)
{
    public const int StepBytes = 1 + sizeof(long);

    private const int ChunkBytes = 64 * 1024;

    private readonly ArrayBufferWriter<byte> _chunk = new();

    // Neighbouring rows that are kept, or skipped, share a step.
    private (DifferenceStep Step, long Length) _run;

    /// <param name="hashOfState">Asked when the state has been read.</param>
    public async Task WriteAsync(ByteSource state, ByteSource full, Func<ulong> hashOfState)
    {
        ByteSource rows = await StateRows.OpenAsync(state, WritePlainAsync).ConfigureAwait(false);
        await CompareAsync(rows, await StateRows.OpenAsync(full).ConfigureAwait(false)).ConfigureAwait(false);
        if (!(await rows.PeekAsync(1).ConfigureAwait(false)).IsEmpty)
        {
            throw new InvalidDataException("A state goes on after its last row.");
        }

        Write(DifferenceStep.EndOfRows, 0);
        await foreach (ReadOnlyMemory<byte> rest in state.ReadToEndAsync().ConfigureAwait(false))
        {
            await WritePlainAsync(rest).ConfigureAwait(false);
        }

        Write(DifferenceStep.End, unchecked((long)hashOfState()));
        await FlushAsync(leastBytes: 1).ConfigureAwait(false);
    }

    private async Task CompareAsync(ByteSource rows, ByteSource fullRows)
    {
        CapturedRow former = await CapturedRow.ReadAsync(fullRows).ConfigureAwait(false);
        CapturedRow row;
        do
        {
            row = await CapturedRow.ReadAsync(rows).ConfigureAwait(false);
            bool isKept = false;
            while (!row.IsEnd && !former.IsEnd && former.Key.SequenceCompareTo(row.Key) is var order and <= 0)
            {
                isKept = order == 0 && former.KeyAndValue.Span.SequenceEqual(row.KeyAndValue.Span);
                Extend(isKept ? DifferenceStep.Keep : DifferenceStep.Skip, former.SizeBytes);
                former = await CapturedRow.ReadAsync(fullRows).ConfigureAwait(false);
            }

            if (!isKept)
            {
                Write(DifferenceStep.Add, row.SizeBytes);
                _chunk.Write(row.Lengths.Span);
                _chunk.Write(row.KeyAndValue.Span);
            }

            await FlushAsync(ChunkBytes).ConfigureAwait(false);
        }
        while (!row.IsEnd);
    }

    private Task WritePlainAsync(ReadOnlyMemory<byte> bytes)
    {
        Write(DifferenceStep.Plain, bytes.Length);
        _chunk.Write(bytes.Span);
        return FlushAsync(ChunkBytes);
    }

    private void Extend(DifferenceStep step, long length)
    {
        if (_run.Step != step)
        {
            EndRun();
        }

        _run = (step, _run.Length + length);
    }

    private void EndRun()
    {
        if (_run is (var step, > 0 and var length))
        {
            _run = default;
            Write(step, length);
        }
    }

    private void Write(DifferenceStep step, long number)
    {
        EndRun();
        Span<byte> bytes = _chunk.GetSpan(StepBytes);
        bytes[0] = (byte)step;
        BinaryPrimitives.WriteInt64LittleEndian(bytes[1..], number);
        _chunk.Advance(StepBytes);
    }

    private async Task FlushAsync(int leastBytes)
    {
        if (_chunk.WrittenCount >= leastBytes)
        {
            await output.WriteChunkAsync(_chunk.WrittenMemory).ConfigureAwait(false);
            _chunk.ResetWrittenCount();
        }
    }
}
