using System.ComponentModel;
using ActorPhysics.Actors.Platform;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Hosting.Loops;

/// <summary>The machine's monotonic clock, which counts through a suspend. All loops of a process share its start, so their readings can be compared.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class MonotonicClock
{
    public static MonotonicTime Read() => BootClock.Read();
}
