namespace ActorPhysics.Nodes.Capacity;

/// <summary>What each kind of background work keeps under a <see cref="Pressure"/>. No share is zero, so all work ends.</summary>
internal static class BackgroundShares
{
    private static readonly TimeSpan LongestRest = TimeSpan.FromSeconds(1);

    public static int SlotsOfTimers(this Pressure pressure, int slots) =>
        pressure == Pressure.Calling ? Math.Max(1, slots / 4) : pressure.SlotsOfMessages(slots);

    public static int SlotsOfMessages(this Pressure pressure, int slots) => pressure == Pressure.None ? slots : Math.Max(1, slots / 8);

    /// <summary>Imports, sweeps and jobs rest for so many times as long as they have worked.</summary>
    public static uint RestFactorOfRewrites(this Pressure pressure) => pressure switch
    {
        Pressure.None => 0,
        Pressure.Calling => 4,
        _ => 8,
    };

    public static TimeSpan RestAfterRewrite(this Pressure pressure, TimeSpan worked) => Bounded(worked * pressure.RestFactorOfRewrites());

    /// <summary>Copies and backups keep half of the time, because a split may be what ends the overload.</summary>
    public static TimeSpan RestAfterCopy(this Pressure pressure, TimeSpan worked) => pressure == Pressure.Waiting ? Bounded(worked) : TimeSpan.Zero;

    public static TimeSpan Bounded(TimeSpan rest) => rest < LongestRest ? rest : LongestRest;
}
