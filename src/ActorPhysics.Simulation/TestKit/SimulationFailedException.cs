using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Simulation.Runs;
using ActorPhysics.Simulation.Shrinking;

namespace ActorPhysics.Simulation.TestKit;

/// <summary>A simulated run failed. The message gives the violation, its likely cause, the smallest failing run and how to replay it.</summary>
public sealed class SimulationFailedException : Exception
{
    internal SimulationFailedException(string message, ulong seed, Diagnosis diagnosis, SimulationResult result, ShrunkFailure? shrunk, Exception? cause = null)
        : base(message, cause)
    {
        Seed = seed;
        Diagnosis = diagnosis;
        Result = result;
        Shrunk = shrunk;
    }

    public ulong Seed { get; }
    public Diagnosis Diagnosis { get; }

    /// <summary>The original failing run.</summary>
    public SimulationResult Result { get; }

    /// <summary>Null if the failure was not shrunk.</summary>
    internal ShrunkFailure? Shrunk { get; }

    /// <summary>A scenario that replays the failure with <c>Play</c>; null if the failure was not shrunk.</summary>
    public string? Scenario => Shrunk?.Scenario.ToText();
}
