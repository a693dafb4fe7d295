using ActorPhysics.Akka.Clients;
using ActorPhysics.Akka.Loops;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Core.Transactions;
using Akka.Actor;

namespace ActorPhysics.Akka.Spaces;

/// <summary>A space as an actor. It hands each operation to the system's client, which finds the group that owns the key.</summary>
internal sealed class SpaceActor : ReceiveActor
{
    public SpaceActor(SystemClient client, string space)
    {
        Receive<SpaceOperation>(keyed => { _ = client.ServeAsync(new PartAnchor(space, default, keyed.Key), keyed.Operation, Sender, Self); });
        Receive<AskFate>(ask => { _ = client.ServeAsync(new PartAnchor("", ask.Ticket.Group, default), ask, Sender, Self); });
    }

    public static Props PropsOf(SystemClient client, string space)
    {
        ArgumentException.ThrowIfNullOrEmpty(space);
        return Props.Create(() => new SpaceActor(client, space)).WithDispatcher(PhysicsDispatcher.Id);
    }
}
