namespace ActorPhysics.Entities.Formats;

/// <summary>The bounds of a shard's report on its types.</summary>
internal static class ReportLimits
{
    public const int MaxRows = 100;
}
