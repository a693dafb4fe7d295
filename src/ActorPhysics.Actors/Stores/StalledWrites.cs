using ActorPhysics.Actors.Platform;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Actors.Stores;

/// <summary>The writes of a node's replicas that wait for a stalled database. Thread-safe.</summary>
internal sealed class StalledWrites
{
    private readonly List<MonotonicTime> _began = [];

    /// <summary>When the oldest began, by <see cref="BootClock"/>; null if none waits. It never waits for the disk.</summary>
    public MonotonicTime? WaitingSince
    {
        get
        {
            lock (_began)
            {
                return _began is [var oldest, ..] ? oldest : null;
            }
        }
    }

    public void Run(Action write)
    {
        MonotonicTime now = BootClock.Read();
        lock (_began)
        {
            _began.Add(now);
        }

        try
        {
            write();
        }
        finally
        {
            lock (_began)
            {
                _began.Remove(now);
            }
        }
    }
}
