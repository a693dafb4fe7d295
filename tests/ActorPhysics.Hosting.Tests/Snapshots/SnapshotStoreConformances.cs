using ActorPhysics.Hosting.Tests.Storage;
using ActorPhysics.Machines.Snapshots;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Storage.Snapshots;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorPhysics.Hosting.Tests.Snapshots;

public sealed class MemorySnapshotStoreConformance : SnapshotStoreConformance
{
    private protected override ISnapshotStore CreateStore() => new MemorySnapshotStore();
}

public sealed class FileSnapshotStoreConformance : SnapshotStoreConformance
{
    private protected override ISnapshotStore CreateStore() => new FileSnapshotStore(new MemoryDisk(), Folder, ChunkBytes, NullLogger.Instance);
}

public sealed class PhysicalSnapshotStoreConformance : SnapshotStoreConformance, IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private int _stores;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Content_that_was_kept_outlives_its_reader_and_its_snapshot()
    {
        ISnapshotStore store = CreateStore();
        byte[] content = Content(1_000, 1);
        Store(store, Name(10), content);
        ISnapshotContent? kept;
        using (ISnapshotReader reader = store.OpenToRestore(Name(10)).Reader!)
        {
            kept = reader.Keep();
        }

        store.Delete(Name(10));
        Assert.Empty(store.List(Group, Replica));

        Assert.NotNull(kept);
        for (int offset = 0; offset < content.Length; offset += 7)
        {
            byte[] piece = new byte[Math.Min(150, content.Length - offset)];
            kept.Read(offset, piece);
            Assert.Equal(content[offset..(offset + piece.Length)], piece);
        }
    }

    private protected override ISnapshotStore CreateStore() => new FileSnapshotStore(_folder.Of($"store {_stores++}"), ChunkBytes);
}
