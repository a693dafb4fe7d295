using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;

namespace ActorPhysics.Nodes.Replicas.StateMachines;

/// <summary>A partitioned machine that must know which keys it takes in.</summary>
internal interface IRangeAware
{
    /// <summary>Is called instead of <see cref="IPartitionedStateMachine.Absorb"/>.</summary>
    /// <param name="machineVersion">The version that is in force once the keys are here.</param>
    void Absorb(Stream part, KeyRange range, int machineVersion);
}
