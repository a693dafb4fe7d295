using ActorPhysics.Simulation.Clients;

namespace ActorPhysics.Simulation.Workloads;

/// <summary>A workload whose machine may have versions.</summary>
internal interface IVersionedWorkload : IWorkload
{
    /// <summary>Whether a client asked for a machine version that was never raised. That takes every member, so a healed quorum does not owe it.</summary>
    bool WaitsForRaise(ClientHistory history);
}
