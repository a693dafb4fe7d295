using ActorPhysics.Akka.Clients;
using ActorPhysics.Akka.Loops;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Transactions;
using Akka.Actor;

namespace ActorPhysics.Akka.Groups;

/// <summary>
/// A group as an actor, and the entity of a space's shard region. It hands operations to the system's client and keeps no state, so a second instance
/// in a split cluster does no harm, and operations under way are still answered after it stops.
/// </summary>
/// <param name="space">For an entity, the space in which an operation follows its key to a new owner. Otherwise empty.</param>
internal sealed class GroupActor(SystemClient client, GroupId group, string space) : UntypedActor
{
    public static Props PropsOf(SystemClient client, GroupId group, string space = "") =>
        Props.Create(() => new GroupActor(client, group, space)).WithDispatcher(PhysicsDispatcher.Id);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case GroupOperation operation:
                _ = client.ServeAsync(new PartAnchor("", group, default), operation, Sender, Self);
                break;
            case SpaceOperation keyed:
                _ = client.ServeAsync(new PartAnchor(space, group, keyed.Key), keyed.Operation, Sender, Self);
                break;
            default:
                Unhandled(message);
                break;
        }
    }
}
