using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Platform;

namespace ActorPhysics.Nodes.Loops;

/// <summary>The machine's monotonic clock, which counts through a suspend. All loops of a process share its start, so their readings can be compared.</summary>
internal static class MonotonicClock
{
    public static MonotonicTime Read() => BootClock.Read();
}
