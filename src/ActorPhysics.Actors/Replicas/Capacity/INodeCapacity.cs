namespace ActorPhysics.Actors.Replicas.Capacity;

/// <summary>The memory and disk that the replicas of a node share. Called from any thread.</summary>
internal interface INodeCapacity
{
    /// <summary>The latest measurement; reading it is free.</summary>
    CapacityReading Reading { get; }

    /// <summary>The quota of each group's state.</summary>
    long MaxStateBytes { get; }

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
    public static CapacityReading Ample { get; } = new(null, null, false, long.MaxValue);
}
