namespace ActorPhysics.Entities;

/// <summary>How far one call on a scan has come. Entities that a read filter hides are not counted.</summary>
/// <param name="Examined">The states that it has looked at.</param>
/// <param name="Matched">The results among them.</param>
public sealed record ScanProgress(long Examined, long Matched);
