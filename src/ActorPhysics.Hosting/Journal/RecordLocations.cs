using System.Runtime.InteropServices;

namespace ActorPhysics.Hosting.Journal;

/// <summary>Where a stream's records lie, by sequence, while the log is scanned. Sequences come in long runs, so they are kept in blocks: 16 bytes per record.</summary>
internal sealed class RecordLocations
{
    private const uint BlockSize = 64;

    private readonly Dictionary<ulong, RecordLocation[]> _blocks = [];

    /// <summary><c>default</c> if there is no such record: segments count from 1.</summary>
    public RecordLocation this[ulong sequence]
    {
        get => _blocks.GetValueOrDefault(sequence / BlockSize)?[sequence % BlockSize] ?? default;
        set => (CollectionsMarshal.GetValueRefOrAddDefault(_blocks, sequence / BlockSize, out _) ??= new RecordLocation[BlockSize])[sequence % BlockSize] = value;
    }

    public void Remove(ulong sequence)
    {
        if (this[sequence] != default)
        {
            this[sequence] = default;
        }
    }
}
