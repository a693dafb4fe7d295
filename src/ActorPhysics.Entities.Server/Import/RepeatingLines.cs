using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Import;

/// <summary>Counts the lines whose entities repeat a timer, a request or a message once they are put back, and may so reach other entities.</summary>
internal sealed class RepeatingLines
{
    private long _count;

    public static bool Repeats(PutBack? contents)
    {
        ulong now = (ulong)DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        return contents is not null && (contents.Timers.Any(timer => timer.Due <= now) || contents.Awaited.Count + contents.Sent.Count > 0);
    }

    /// <summary>Thread-safe.</summary>
    public void Count(PutBack? contents) => Interlocked.Add(ref _count, Repeats(contents) ? 1 : 0);

    public void AdviseOneImport(TextWriter notes)
    {
        if (_count > 0)
        {
            notes.WriteLine(
                $"{_count} entities repeat a timer or a request once they are put back. If that reaches entities that you put back too, import "
                + "all of them as one file, or within one 'actorphysics outbox pause --timers'. A later import gives those the repeats "
                + "again, but can undo on one side what has happened in between.");
        }
    }
}
