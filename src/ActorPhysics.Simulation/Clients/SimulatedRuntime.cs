using ActorPhysics.Client;
using ActorPhysics.Simulation.Randomness;

namespace ActorPhysics.Simulation.Clients;

/// <summary>Keeps a shipped client on the simulation's thread, with seeded randomness.</summary>
internal abstract class SimulatedRuntime(SeededRandom random) : SingleThreadRuntime
{
    public override bool IsSimulated => true;

    public override ulong NextId() => random.NextBits();

    public override double NextJitter() => random.Fraction();
}
