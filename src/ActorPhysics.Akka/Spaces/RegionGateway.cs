using ActorPhysics.Akka.Clients;
using ActorPhysics.Akka.Groups;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Wire.Requests;
using Akka.Actor;
using Akka.Cluster.Sharding;

namespace ActorPhysics.Akka.Spaces;

/// <summary>
/// Stands in front of a shard region, which drops a message without notice if it is too large, its buffer is full or the entity's node dies. Here every
/// operation gets one reply. Other messages go to the region unchanged.
/// </summary>
internal sealed class RegionGateway(SystemClient client, string space, IActorRef region) : UntypedActor
{
    private readonly PendingLimits _limits = new();
    private int _pending;
    private long _pendingBytes;

    protected override void PreStart() => Context.Watch(region);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case SpaceOperation when Volatile.Read(ref _pending) >= SystemClient.MaxPendingRequests || Volatile.Read(ref _pendingBytes) >= SystemClient.MaxPendingBytes:
                SystemClient.RefuseAsOverloaded(Sender, $"{_pending} operations wait for the shard region already", Self);
                break;
            case SpaceOperation keyed when MayTravel(keyed) && client.OwnerOf(space, keyed.Key) is { } owner:
                _ = AskEntityAsync(owner, keyed, Sender, Self);
                break;
            case SpaceOperation keyed:
                _ = client.ServeAsync(new PartAnchor(space, default, keyed.Key), keyed.Operation, Sender, Self);
                break;
            case AskFate ask:
                _ = client.ServeAsync(new PartAnchor("", ask.Ticket.Group, default), ask, Sender, Self);
                break;
            case Terminated:
                Context.Stop(Self);
                break;
            default:
                region.Forward(message);
                break;
        }
    }

    /// <summary>
    /// What does not fit into a frame, or has no deadline that would end the wait for a dead entity, is served by this system's own client. So are
    /// sessions and the levels that must work while the entity's node is unreachable.
    /// </summary>
    private bool MayTravel(SpaceOperation keyed) => keyed.Operation.Payload.Length + keyed.Key.Bytes.Length <= client.Frame.MaxBytes
        && keyed.Operation is { Token: null }
            and not (WeakWrite or AskFate or GroupRead { Level: ConsistencyLevel.Causal or ConsistencyLevel.BoundedStaleness or ConsistencyLevel.QuorumRead })
        && Client.TimeLimit.ForTimer(keyed.Operation.Patience) != Timeout.InfiniteTimeSpan;

    private async Task AskEntityAsync(GroupId owner, SpaceOperation keyed, IActorRef asker, IActorRef self)
    {
        if (!_limits.TryAdd(owner, keyed.Operation.Payload.Length))
        {
            SystemClient.RefuseAsOverloaded(asker, SystemClient.GroupIsFull, self);
            return;
        }

        Interlocked.Increment(ref _pending);
        Interlocked.Add(ref _pendingBytes, keyed.Operation.Payload.Length);

        // The envelope fixes the entity. Otherwise two regions with different versions of the map could pass the message back and forth.
        var envelope = new ShardingEnvelope(ShardMapExtractor.EntityOf(owner), keyed);
        OperationReply reply = await MachineCalls.AskAsync(region, keyed.Operation, envelope, MachineCalls.EntityGrace, CancellationToken.None).ConfigureAwait(false);
        _limits.Remove(owner, keyed.Operation.Payload.Length);
        Interlocked.Decrement(ref _pending);
        Interlocked.Add(ref _pendingBytes, -keyed.Operation.Payload.Length);
        client.Reply(asker, reply, self);
        if (reply.IsDone && reply.Frontier.Group != owner)
        {
            client.RefreshMap(space);
        }
    }
}
