using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Cli.Entities;

/// <summary>Counts the entities of an export or import whose timers would fire at once, or skip periods, if they were put back now.</summary>
internal sealed class SkippingTimers
{
    private long _entities;
    private long _overdue;

    public void Count(PutBack? contents)
    {
        ulong now = (ulong)DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        if (contents is not null
            && (contents.Timers.Any(timer => timer.Due <= now) || contents.Awaited.Concat(contents.Sent).Any(work => work.Send.HasEntity)))
        {
            Interlocked.Increment(ref _overdue);
        }

        if (contents?.Timers.Any(timer => Calendar.IsDueAgainBy(timer, now)) == true)
        {
            Interlocked.Increment(ref _entities);
        }
    }

    /// <summary>For a command that comes before the import.</summary>
    public void AdviseToPause()
    {
        if (_overdue > 0)
        {
            Console.Error.WriteLine(
                $"{_overdue} entities repeat a timer or a message once they are put back. If that reaches entities that you put back too, run "
                + "'actorphysics outbox pause --timers' before the first import and resume after the last, or those can miss or double its work.");
        }
    }

    public void Warn()
    {
        if (_entities > 0)
        {
            Console.Error.WriteLine(
                $"{_entities} entities have a repeating timer that has been due several times since the backup, and fires only once for them. "
                + "If an entity is put back, that timer's calls and messages are held unless its message has [MaySkipPeriods].");
        }
    }
}
