using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.ControlPlane;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using ActorPhysics.Wire.Space;
using Google.Protobuf;
using Microsoft.AspNetCore.Http;

namespace ActorPhysics.Http.Dashboard.Application;

/// <summary>Reads the entities' shards, each from the best informed replica of one poll. That needs no quorum, and wakes no group.</summary>
internal sealed class EntityShards(ClusterSource source, ClusterPoll poll, ShardMap map)
{
    public ShardMap Map => map;

    public NodeId[] AnsweringNodes =>
        [.. poll.Nodes.Where(node => node.Status is not null).Select(node => node.Node.Node)];

    /// <summary>Null if the config group does not answer, or knows no entities.</summary>
    public static async Task<EntityShards?> FindAsync(ClusterSource source, ClusterPoll poll)
    {
        GroupId config = poll.Nodes.Max(node => node.Status?.ConfigGroup ?? default);
        byte[] query = ClusterSource.FollowerRead(ConfigCodec.Encode(new AskSpace(EntityEnvelope.Name, default)));
        PeerAnswer space = await AskAsync(source, poll, config, RequestKind.Read, query).ConfigureAwait(false);
        return space.IsDone && ConfigCodec.TryRead(space.Result.Span, out ConfigAnswer? known, out _) && known is SpaceAnswer { Map: { } map }
            ? new EntityShards(source, poll, map)
            : null;
    }

    /// <exception cref="ViewRefusedException">The shard has not answered.</exception>
    public static T Parse<T>(MessageParser<T> parser, PeerAnswer answer)
        where T : IMessage<T>
    {
        if (answer.IsDone)
        {
            return parser.ParseFrom(answer.Result.Span);
        }

        throw answer.Outcome switch
        {
            ResponseOutcome.NotAuthorized => new ViewRefusedException(StatusCodes.Status403Forbidden, answer.Detail),
            _ => new(StatusCodes.Status503ServiceUnavailable, $"a shard does not answer: {answer.Detail}"),
        };
    }

    /// <summary>Sends a query about one entity to its shard.</summary>
    public Task<PeerAnswer> ReadAsync(EntityRequest query) =>
        AskAsync(
            map.Find(EntityEnvelope.PlaceOf(query.Key.Span)), RequestKind.Read,
            ClusterSource.FollowerRead(EntityRequests.Encode(query)));

    /// <summary>The answers are in the order of the map's shards.</summary>
    public Task<PeerAnswer[]> ReadAllAsync(byte[] query) => Task.WhenAll(
        map.Shards.Select(shard => AskAsync(shard, RequestKind.Read, ClusterSource.FollowerRead(query, KeyScopeCodec.Encode(shard.Range)))));

    public Task<PeerAnswer> AskAsync(Shard shard, RequestKind kind, byte[] operation) => AskAsync(source, poll, shard.Group, kind, operation);

    private static Task<PeerAnswer> AskAsync(ClusterSource source, ClusterPoll poll, GroupId group, RequestKind kind, byte[] operation) =>
        poll.Replicas[group].FirstOrDefault() is { } best
            ? source.AskAsync(best.Answer.Node, group, kind, operation)
            : Task.FromResult(PeerAnswer.Failed(ResponseOutcome.Unavailable, "no replica has answered"));
}
