using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Nodes.Replicas.StateMachines;

/// <summary>The queues of an <see cref="IOwingMachine"/>. See docs/design/scheduler.md.</summary>
internal interface IStoredQueues : IWorkQueues
{
    /// <summary>An estimate of the part of the state that is pending work. Replicas may differ in it.</summary>
    long PendingBytes { get; }

    /// <summary>Applies what the leader says of its attempts.</summary>
    void Settle(in ApplyContext context, Settlements settlements);

    /// <summary>Ends the put-backs that the control covers, or releases one of their queues.</summary>
    void Release(ReleaseControl release);

    /// <returns>How many of the items were there.</returns>
    int Decide(in ApplyContext context, DecideWaiting order);

    /// <summary>Takes over what an earlier version of the machine left in the group's outbox.</summary>
    void Adopt(in ApplyContext context, OutboxState outbox);
}
