using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Core.Transactions;

/// <summary>The bounds of transactions. They decide what a group answers, so they are part of the protocol and the same on every replica.</summary>
[Experimental("APINTERNAL")]
public static class TransactionLimits
{
    /// <summary>
    /// How long after its start a transaction may still be prepared, in milliseconds of log time. Nothing about a transaction is forgotten before: so a
    /// prepare that comes after the tombstone is forgotten comes too late anyway.
    /// </summary>
    public const ulong HorizonMs = 60_000;

    /// <summary>
    /// How long a group's log may stand still before its group counts as having been away, in milliseconds: how transactions ended is kept longer then, for whoever could
    /// not ask meanwhile.
    /// </summary>
    public const ulong LullMs = 5_000;

    /// <summary>
    /// How far a transaction's start, or its commit time, may be ahead of the group's log, in milliseconds. Each node's time is within the
    /// bound on skew of the majority's, so those of two nodes differ by at most twice that bound.
    /// </summary>
    public const ulong MaxAheadMs = 2 * ClockSkew.MaxMs;

    /// <summary>How long prepares are turned away from a range whose handoff had to wait for one, in milliseconds of log time.</summary>
    public const ulong HandoffGraceMs = 5_000;

    public const int MaxParts = 1024;

    /// <summary>Of the results of one part together, in bytes.</summary>
    public const int MaxResultBytes = 4 * 1024 * 1024;

    /// <summary>Of the results of all parts that have ended and are remembered, in bytes; later ones are remembered without.</summary>
    public const long MaxKeptResultBytes = 256L * 1024 * 1024;

    /// <summary>Whether a group whose log is at this time may have forgotten the transaction, and therefore takes nothing new of it.</summary>
    public static bool IsPastHorizon(TransactionId transaction, LogTime now) => now.MillisecondsSince(transaction.Start) >= HorizonMs;

    /// <summary>Whether the time is further ahead than clocks of one cluster can be apart.</summary>
    public static bool IsAhead(LogTime time, LogTime now) => time.MillisecondsSince(now) > MaxAheadMs;
}
