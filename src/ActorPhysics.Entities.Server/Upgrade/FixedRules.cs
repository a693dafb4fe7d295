using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;

namespace ActorPhysics.Entities.Server.Upgrade;

/// <summary>
/// Three commands follow the rules of one release, whatever their shard's version. Released logs hold such commands and
/// must replay to the same bytes, so these rules cannot change.
/// </summary>
internal static class FixedRules
{
    /// <summary>A requeue or drop of dead letters has no coordinate, and the rules of version 1.</summary>
    public static ApplyContext OfLetterChange(LogTime now) => new(Coordinate: default, Ordinal: default, now);

    /// <summary>A held call or message that such a command drops ends by the rules of the release that began to hold.</summary>
    public static ApplyContext OfDroppedWork(in ApplyContext letterChange) =>
        letterChange with { MachineVersion = EntityVersions.Release06 };

    /// <summary>An erasure that a restore repeats leaves a tombstone, also in a backup from before there were any.</summary>
    public static ApplyContext OfRepeatedErasure(Coordinate at, LogTime now) =>
        new(at, Ordinal: default, now) { MachineVersion = EntityVersions.Release05 };
}
