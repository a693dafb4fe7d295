using System.Globalization;
using ActorPhysics.Akka.Clients;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Core.Coordinates;
using Akka.Cluster.Sharding;

namespace ActorPhysics.Akka.Spaces;

/// <summary>
/// Tells Cluster Sharding which entity a message is for: the group that owns its key by the shard map. An entity is a group's actor and has a shard of its own, so
/// that the map alone decides what lies together.
/// </summary>
internal sealed class ShardMapExtractor(SystemClient client, string space) : IMessageExtractor
{
    public static GroupId GroupOf(string entity) => new(ulong.Parse(entity, CultureInfo.InvariantCulture));

    public static string EntityOf(GroupId group) => group.Value.ToString(CultureInfo.InvariantCulture);

    public string? EntityId(object message) =>
        message is SpaceOperation operation && client.OwnerOf(space, operation.Key) is { } group ? EntityOf(group) : null;

    public object? EntityMessage(object message) => message;

    [Obsolete("Asked for by the interface.")]
    public string? ShardId(object message) => EntityId(message);

    public string ShardId(string entityId, object? messageHint = null) => entityId;
}
