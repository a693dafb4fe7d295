using ActorPhysics.Actors.StateMachines;

namespace ActorPhysics.Nodes.Replicas.Prefetching;

/// <summary>A machine on a store whose commands and queries may be tried on a fork, on any thread, with no effect elsewhere.</summary>
internal interface IPrefetchable
{
    /// <param name="forked">The fork's store, which the caller releases.</param>
    IReplicatedStateMachine Fork(out StateStore forked);
}
