using ActorPhysics.Client;
using ActorPhysics.Core.Space;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Calls;

/// <summary>
/// Linearizable reads from the replicas of the caller's own node. A result of null means that nothing took effect, and that the leader must be
/// asked. Thread-safe.
/// </summary>
internal interface ILocalReader
{
    /// <summary>Null if the call belongs to the leader, whatever its handler does.</summary>
    ReadPredictor? PredictorOf(EntityCall call);

    ValueTask<CallReply?> TryCallAsync(EntityCall call, ReadPredictor predictor, TimeSpan timeout, CancellationToken cancellation);

    ValueTask<Reply<ReadOnlyMemory<byte>>?> TryQueryAsync(EntityRequest query, TimeSpan timeout, CancellationToken cancellation);

    ValueTask<Reply<ReadOnlyMemory<byte>>?> TryScanAsync(Shard shard, byte[] query, TimeSpan timeout, CancellationToken cancellation);

    /// <summary>This read alone is not linearizable: its answer is committed, but may be stale.</summary>
    ValueTask<byte[]?> TryPeekAsync(EntityRequest query, TimeSpan timeout, CancellationToken cancellation);
}
