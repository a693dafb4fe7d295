using System.Runtime.CompilerServices;
using ActorPhysics.Client.Overload;
using ActorPhysics.Machines.Runtime;

namespace ActorPhysics.Nodes.Capacity;

/// <summary>Measures how long the work of clients waits for a node's loops. Thread-safe.</summary>
/// <param name="meter">Null to measure nothing.</param>
internal sealed class LoopWaits(WaitMeter? meter)
{
    private readonly ConditionalWeakTable<IEventLoop, Probe> _probes = [];

    /// <summary>What the node's replies say.</summary>
    public uint InMilliseconds => (uint)(meter?.Own.TotalMilliseconds ?? 0);

    /// <summary>A client's request has gone to this loop.</summary>
    public void OnRequest(IEventLoop loop)
    {
        if (meter is not null)
        {
            _probes.GetOrAdd(loop, static (loop, meter) => new Probe(loop, meter), meter).Poke();
        }
    }

    private sealed class Probe : ILoopWork
    {
        private readonly WaitProbe _timing;

        public Probe(IEventLoop loop, WaitMeter meter) => _timing = new WaitProbe(meter, _ => loop.Post(this));

        public void Poke() => _timing.Poke();

        public void RunOnLoop() => _timing.Arrive();
    }
}
