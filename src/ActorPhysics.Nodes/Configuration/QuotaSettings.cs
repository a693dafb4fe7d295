using ActorPhysics.Nodes.Configuration.Binding;

namespace ActorPhysics.Hosting.Configuration;

/// <summary>When a node refuses commands that grow the state. They may differ between nodes. See docs/operations/capacity.md.</summary>
public sealed record QuotaSettings
{
    /// <summary>Of each group. Null: no limit.</summary>
    [Within("1 KiB", "1048576 GiB")]
    public long? MaxStateBytes { get; init; }

    /// <summary>Live objects on the heap of the whole process. Null: 60% of what the runtime may use.</summary>
    [Within("1 MiB", "1048576 GiB")]
    public long? MaxMemoryBytes { get; init; }

    /// <summary>Kept free beyond the room for future snapshots. Null: a journal segment, or the journal's reserve if that is larger. 0 turns the disk quota off.</summary>
    [Within("0 B", "1048576 GiB")]
    public long? MinFreeDiskBytes { get; init; }
}
