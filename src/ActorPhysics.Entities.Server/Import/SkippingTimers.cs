using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Import;

/// <summary>Counts the entities of an export or import whose timers would skip periods if they were put back now.</summary>
internal sealed class SkippingTimers
{
    private long _entities;

    public void Count(PutBack? contents)
    {
        ulong now = (ulong)DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        if (contents?.Timers.Any(timer => Calendar.IsDueAgainBy(timer, now)) == true)
        {
            Interlocked.Increment(ref _entities);
        }
    }

    public void Warn(TextWriter notes)
    {
        if (_entities > 0)
        {
            notes.WriteLine(
                $"{_entities} entities have a repeating timer that has been due several times since the backup, and fires only once for them. "
                + "If an entity is put back, that timer's calls and messages are held unless its message has [MaySkipPeriods].");
        }
    }
}
