using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ArchivedBytes = ActorPhysics.Wire.Protos.ArchivedBytes;

namespace ActorPhysics.Nodes.Backup.Restore;

/// <summary>Reads the parts of a base or of a long log as one stream. It blocks.</summary>
internal static class PartReader
{
    private const int PartsAhead = 4;

    public static Stream Open(ArchiveObjects archive, ArchivedBytes bytes) => new ChunkStream(
        ReadAhead.Of(Enumerable.Range(0, (int)bytes.Parts), PartsAhead, number => archive.ReadAsync(ArchiveNames.Part(bytes.Folder, (uint)number)))
            .Select(part => new ReadOnlyMemory<byte>(part))
            .Append(bytes.Tail.Memory),
        bytes.Length);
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
