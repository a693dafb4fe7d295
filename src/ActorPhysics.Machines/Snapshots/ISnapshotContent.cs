namespace ActorPhysics.Machines.Snapshots;

/// <summary>Content to which somebody comes back. Safe to use from several threads.</summary>
internal interface ISnapshotContent
{
    /// <summary>Reads bytes that were verified once. The medium may have lost them since: who reads them knows what they were.</summary>
    void Read(long offsetBytes, Span<byte> destination);
}
