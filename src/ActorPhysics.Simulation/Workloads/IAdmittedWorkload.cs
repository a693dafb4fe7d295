using ActorPhysics.Simulation.Clients;

namespace ActorPhysics.Simulation.Workloads;

/// <summary>A workload whose commands pass the leader's validation and admission, as on a node.</summary>
internal interface IAdmittedWorkload : IWorkload
{
    /// <summary>Whether a client asked for a machine version that was never raised. That takes every member, so a healed quorum does not owe it.</summary>
    bool WaitsForRaise(ClientHistory history);
}
