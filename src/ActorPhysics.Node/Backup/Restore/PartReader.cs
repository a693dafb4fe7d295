using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Wire.Backup;
using ArchivedBytes = ActorPhysics.Wire.Protos.ArchivedBytes;

namespace ActorPhysics.Hosting.Backup;

/// <summary>Reads the parts of a base or of a long log as one stream. It blocks.</summary>
internal sealed class PartReader(ArchiveObjects archive, ArchivedBytes bytes) : ForwardStream(FileAccess.Read)
{
    private const int PartsAhead = 4;

    private readonly IEnumerator<ReadOnlyMemory<byte>> _parts = ReadAhead
        .Of(Enumerable.Range(0, (int)bytes.Parts), PartsAhead, number => archive.ReadAsync(ArchiveNames.Part(bytes.Folder, (uint)number)))
        .Select(part => new ReadOnlyMemory<byte>(part))
        .Append(bytes.Tail.Memory)
        .GetEnumerator();

    private ReadOnlyMemory<byte> _rest;
    private long _position;

    public override long Length => bytes.Length;

    public override long Position { get => _position; set => throw new NotSupportedException(); }

    public override int Read(Span<byte> buffer)
    {
        while (_rest.IsEmpty && _parts.MoveNext())
        {
            _rest = _parts.Current;
        }

        int count = Math.Min(buffer.Length, _rest.Length);
        _rest.Span[..count].CopyTo(buffer);
        _rest = _rest[count..];
        _position += count;
        return count;
    }

    public override void Flush()
    {
        // Nothing is written.
    }

    protected override void Dispose(bool disposing)
    {
        _parts.Dispose();
        base.Dispose(disposing);
    }
}

/// <summary>Hides a store's latency from a reader that takes objects in order.</summary>
internal static class ReadAhead
{
    /// <summary>The failure of a read is thrown when its turn comes. It blocks.</summary>
    public static IEnumerable<TResult> Of<TKey, TResult>(IEnumerable<TKey> keys, int depth, Func<TKey, Task<TResult>> read)
    {
        Queue<Task<TResult>> reads = [];
        foreach (TKey key in keys)
        {
            reads.Enqueue(read(key));
            if (reads.Count == depth)
            {
                yield return reads.Dequeue().GetAwaiter().GetResult();
            }
        }

        while (reads.TryDequeue(out Task<TResult>? next))
        {
            yield return next.GetAwaiter().GetResult();
        }
    }
}
