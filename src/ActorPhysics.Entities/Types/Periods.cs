using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Types;

/// <summary>What a leader tells its shard about the periods that a repeating timer passes over.</summary>
internal static class Periods
{
    /// <summary>
    /// Null if the timer's periods need no record. The shard counts those of a periodic timer itself, but only the
    /// leader knows the times of a calendar.
    /// </summary>
    /// <param name="type">Null if this build does not know it.</param>
    public static MissedPeriods? MissedBy(EntityCall firing, EntityType? type, ulong now)
    {
        if (firing.Message.Name is "" or ['$', ..] || type?.FindHandler(firing.Message.Name) is { MayRunTwice: true })
        {
            return null;
        }

        return firing.Schedule is { } schedule ? Calendar.Count(schedule, firing.NotBefore, now) : new MissedPeriods();
    }
}
