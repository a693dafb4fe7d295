using System.Collections.Concurrent;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Types;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Reads;

/// <summary>Chooses the reads of one caller that go straight to a replica's loop on this node. Thread-safe.</summary>
internal sealed class LocalReader(EntityRuntime runtime, EntityCaller caller) : ILocalReader
{
    private readonly ConcurrentDictionary<Handler, ReadPredictor?> _predictors = [];
    private readonly LocalReadWaiter _waiter = new(caller);

    public EntityRuntime Runtime => runtime;

    public ReadPredictor? PredictorOf(EntityCall call)
    {
        if (call is not { Repair: null, MustRecord: false, WantsCertificate: false, Origin.Receipt.IsEmpty: true }
            || EntityEnvelope.IsInternal(call.Key.Span) || !runtime.Names.Check().IsCompletedSuccessfully)
        {
            return null;
        }

        // A handler without a reply is called for its effects.
        return runtime.Types.Find(call.Key.Span) is { HasCode: true } type && type.FindHandler(call.Message.Name) is { Reply: not null } handler
            ? _predictors.GetOrAdd(handler, CreatePredictor, type)
            : null;
    }

    public ValueTask<CallReply?> TryCallAsync(EntityCall call, ReadPredictor predictor, TimeSpan timeout, CancellationToken cancellation) =>
        ReaderOf(_waiter.OwnerOf(call.Key)) is { } shard
            ? _waiter.RunAsync(new LocalCall(runtime, shard, call, predictor), timeout, cancellation)
            : default;

    public ValueTask<Reply<ReadOnlyMemory<byte>>?> TryQueryAsync(EntityRequest query, TimeSpan timeout, CancellationToken cancellation) =>
        FollowerOf(_waiter.OwnerOf(query.Key)) is { } shard
            ? QueryAsync(new LocalQuery(caller, shard, EntityRequests.Encode(query), scope: null), timeout, cancellation)
            : default;

    public ValueTask<Reply<ReadOnlyMemory<byte>>?> TryScanAsync(Shard shard, byte[] query, TimeSpan timeout, CancellationToken cancellation) =>
        FollowerOf(shard.Group) is { } reader ? QueryAsync(new LocalQuery(caller, reader, query, shard.Range), timeout, cancellation) : default;

    public ValueTask<byte[]?> TryPeekAsync(EntityRequest query, TimeSpan timeout, CancellationToken cancellation) =>
        ReaderOf(_waiter.OwnerOf(query.Key)) is { } shard ? _waiter.RunAsync(new LocalPeek(caller, shard, query), timeout, cancellation) : default;

    /// <summary>Null for a handler that always runs on the leader.</summary>
    private static ReadPredictor? CreatePredictor(Handler handler, EntityType type) =>
        handler.Method is { } method && !UnwatchedClocks.MayBeReadBy(type.Class, method) ? new ReadPredictor(type) : null;

    private ShardReader? ReaderOf(GroupId group) => _waiter.HasRoom && runtime.Readers.Find(group) is { } shard && shard.Lag.Admits() ? shard : null;

    /// <summary>A query already takes one trip if this node leads, or if the leader uses its lease.</summary>
    private ShardReader? FollowerOf(GroupId group) => !_waiter.PrefersLeases && ReaderOf(group) is { Leads: false } shard ? shard : null;

    private async ValueTask<Reply<ReadOnlyMemory<byte>>?> QueryAsync(LocalQuery query, TimeSpan timeout, CancellationToken cancellation)
    {
        PeerAnswer? answer = await _waiter.RunAsync(query, timeout, cancellation).ConfigureAwait(false);
        return answer is null ? null : LocalReadWaiter.ReplyOf(answer);
    }
}
