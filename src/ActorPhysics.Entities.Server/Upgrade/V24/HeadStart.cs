using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>
/// After a restore or a forced recovery: for how many milliseconds the former cluster may have gone on after it did a piece of work. 0 means that it
/// cannot have done it. Work with a head start is never said to be certainly undone.
/// </summary>
internal static class HeadStart
{
    /// <summary>Marks a head start that counts from a put-back, and not from a restore.</summary>
    public const ulong PutBackMark = 1UL << 63;

    // Added to the head start of work that was first due before the shard's KeysUpgrade, so that all which follows from that work inherits the fact.
    // A delay is subtracted as from any head start, and leaves the mark or a little less when nothing remains.
    public const ulong LegacyMark = 1UL << 60;

    /// <summary>The milliseconds without the marks.</summary>
    public static ulong LengthOf(ulong headStart) => headStart % LegacyMark is var length and < LegacyMark / 2 ? length : 0;

    public static bool IsOfPutBack(ulong headStart) => (MarksOf(headStart) & PutBackMark) != 0;

    public static KeyDoubt DoubtOf(ulong headStart) => (KeyDoubt)(MarksOf(headStart) & ~(LegacyMark | PutBackMark));

    /// <summary>A head start that marks a doubt. It outlasts a timer that is due at once by the clock of its setter.</summary>
    public static ulong InDoubt(KeyDoubt doubt, ulong lengthMs = 0) => (ulong)doubt + Math.Max(lengthMs, ClockSkew.MaxMs);

    /// <summary>It drops the <see cref="PutBackMark"/> too, as a replica of version 14 does.</summary>
    public static ulong WithoutDoubt(ulong headStart) => headStart - (MarksOf(headStart) & ~LegacyMark);

    /// <summary>0 if only the remains of marks are left.</summary>
    public static ulong Trim(ulong headStart) => LengthOf(headStart) == 0 ? 0 : headStart;

    /// <summary>The longer of the two, with the marks of both.</summary>
    public static ulong Combine(ulong headStart, ulong other) =>
        other == 0 ? headStart : MarksOf(headStart) | MarksOf(other) | Math.Max(LengthOf(headStart), LengthOf(other));

    /// <summary>What is left for a timer that is set now, by work with this head start.</summary>
    public static ulong After(ulong headStart, TimerRow timer, LogTime now, int machineVersion)
    {
        ulong rest = headStart - Math.Min(headStart, new LogTime(timer.Due).MillisecondsSince(now));
        return machineVersion >= EntityVersions.Release06 ? Trim(rest) : rest;
    }

    private static ulong MarksOf(ulong headStart) => LengthOf(headStart) is > 0 and var length ? headStart - length : 0;
}
