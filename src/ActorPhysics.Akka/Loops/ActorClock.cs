using System.Runtime.InteropServices;
using ActorPhysics.Actors.Platform;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Akka.Loops;

/// <summary>The machine's clocks. All loops of a process read the same monotonic one.</summary>
internal sealed class ActorClock : IReplicaClock
{
    public static ActorClock Instance { get; } = new();

    public MonotonicTime Now => Read();

    public LogTime WallTime => new((ulong)Math.Max(0, TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds()));

    public static MonotonicTime Read() => BootClock.Read();
}

/// <summary>Random bits of a generator that the operating system seeded: no two systems draw the same time-outs. Used on one thread.</summary>
internal sealed class ActorChance : IRandomSource
{
    private readonly Random _random = new();

    public ulong NextBits()
    {
        ulong bits = 0;
        _random.NextBytes(MemoryMarshal.AsBytes(new Span<ulong>(ref bits)));
        return bits;
    }
}

/// <summary>The one thread on which a system's replicas and what belongs to them run.</summary>
internal static class PhysicsDispatcher
{
    /// <summary>Its path in the configuration, as akka-reference.conf defines it.</summary>
    public const string Id = "actorphysics.dispatcher";
}
