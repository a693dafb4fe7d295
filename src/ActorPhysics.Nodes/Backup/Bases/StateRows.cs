using System.Buffers.Binary;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Nodes.Backup.Bases;

/// <summary>One row as a store captures it. Without a key it is the mark that ends the rows.</summary>
internal readonly record struct CapturedRow(ReadOnlyMemory<byte> Lengths, ReadOnlyMemory<byte> KeyAndValue)
{
    public const int LengthsBytes = 2 * sizeof(int);

    public bool IsEnd => KeyBytes < 0;

    public ReadOnlySpan<byte> Key => KeyAndValue.Span[..KeyBytes];

    public int SizeBytes => LengthsBytes + KeyAndValue.Length;

    private int KeyBytes => BinaryPrimitives.ReadInt32LittleEndian(Lengths.Span);

    public static async ValueTask<CapturedRow> ReadAsync(ByteSource rows)
    {
        var row = new CapturedRow(await rows.ReadAsync(LengthsBytes).ConfigureAwait(false), KeyAndValue: default);
        int valueBytes = BinaryPrimitives.ReadInt32LittleEndian(row.Lengths.Span[sizeof(int)..]);
        return row.IsEnd ? row : row with { KeyAndValue = await rows.ReadAsync(row.KeyBytes + valueBytes).ConfigureAwait(false) };
    }
}

/// <summary>Finds the rows of a store within a state in the <see cref="ReplicatedStateFormat"/>, without restoring it.</summary>
internal static class StateRows
{
    private const int MagicAndVersionBytes = 12;

    public static async ValueTask<bool> AreInAsync(ByteSource state) =>
        ReplicatedStateFormat.PeekMachine((await state.PeekAsync(ReplicatedStateFormat.PeekBytes).ConfigureAwait(false)).Span) == EntityEnvelope.Name;

    /// <summary>Reads what precedes the rows, and returns a source of the rows.</summary>
    /// <param name="pass">Gets those bytes.</param>
    public static async Task<ByteSource> OpenAsync(ByteSource state, Func<ReadOnlyMemory<byte>, Task>? pass = null)
    {
        await ReadAsync(MagicAndVersionBytes).ConfigureAwait(false);
        await ReadSectionAsync().ConfigureAwait(false);
        if (!SessionTableFormat.TryReadHeader((await ReadSectionAsync().ConfigureAwait(false)).Span, out _, out int sessions, out string? refusal))
        {
            throw new InvalidDataException(refusal);
        }

        for (int i = 0; i < sessions; i++)
        {
            await ReadSectionAsync().ConfigureAwait(false);
        }

        return new ByteSource(state.ReadFramedAsync());

        async Task<ReadOnlyMemory<byte>> ReadSectionAsync() =>
            await ReadAsync(BinaryPrimitives.ReadInt32LittleEndian((await ReadAsync(sizeof(int)).ConfigureAwait(false)).Span)).ConfigureAwait(false);

        async Task<ReadOnlyMemory<byte>> ReadAsync(int count)
        {
            ReadOnlyMemory<byte> bytes = await state.ReadAsync(count).ConfigureAwait(false);
            await (pass?.Invoke(bytes) ?? Task.CompletedTask).ConfigureAwait(false);
            return bytes;
        }
    }
}
