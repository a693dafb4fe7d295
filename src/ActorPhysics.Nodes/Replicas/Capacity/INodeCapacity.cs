namespace ActorPhysics.Nodes.Replicas.Capacity;

/// <summary>The memory and disk that the replicas of a node share. Called from any thread.</summary>
internal interface INodeCapacity
{
    /// <summary>The latest measurement; reading it is free.</summary>
    CapacityReading Reading { get; }

    /// <summary>The quota of each group's state.</summary>
    long MaxStateBytes { get; }

    /// <summary>How many items a shard of entities takes into one of its queues.</summary>
    long MaxBacklogOf(string queue) => long.MaxValue;

    /// <summary>Whether the queue limits the running calls of each key. <see cref="MaxBacklogOf"/> then holds for each key too.</summary>
    bool IsLimitedByKey(string queue) => false;

    /// <summary>Changes the disk space that is set aside for future snapshots.</summary>
    void ReserveDisk(long deltaBytes);

    /// <summary>A replica has let go of about this much memory.</summary>
    void Released(long bytes);
}

/// <summary>How a node stands against its quotas.</summary>
/// <param name="MemoryShortage">In words; null while there is room.</param>
/// <param name="DiskShortage">Likewise.</param>
/// <param name="IsTight">A quota is near or reached, so logs are trimmed early.</param>
/// <param name="FreeDiskBytes">What a snapshot may use.</param>
internal sealed record CapacityReading(string? MemoryShortage, string? DiskShortage, bool IsTight, long FreeDiskBytes)
{
    /// <summary>What the heap may grow by until its quota.</summary>
    public long MemoryRoomBytes { get; init; }

    /// <summary>What may be written until the disk's quota; null if there is none, or the disk cannot be measured.</summary>
    public long? DiskRoomBytes { get; init; }

    public static CapacityReading Ample { get; } = new(null, null, false, long.MaxValue);
}
