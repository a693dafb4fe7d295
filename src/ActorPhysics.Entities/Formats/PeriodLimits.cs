namespace ActorPhysics.Entities.Formats;

/// <summary>How much a shard records of missed and failed periods.</summary>
internal static class PeriodLimits
{
    /// <summary>It decides replicated state, so it cannot change.</summary>
    public const int MaxLetters = 16;

    /// <summary>A leader counts no more missed times of a calendar at once.</summary>
    public const int MaxCounted = 100_000;
}
