using ActorPhysics.Client;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Tests.Trips;

public sealed class MixedReleaseTests
{
    [Fact]
    public void A_query_ends_although_an_old_node_gets_its_second_round() => TransactionPlots.Play(world =>
    {
        var old = new RefusingReader(world.Client.Caller.Local!);
        world.Client.Caller.Local = old;

        int coins = world.Await(() => world.Client.States<PurseState>().Scan(_ => true).SumAsync(each => each.Coins));

        Assert.Equal(9, coins);
        Assert.NotEqual(0, old.Refusals);
    });

    /// <summary>Refuses a scan for changes, as release 0.6.0 does.</summary>
    private sealed class RefusingReader(ILocalReader inner) : ILocalReader
    {
        public int Refusals { get; private set; }

        public ValueTask<Reply<ReadOnlyMemory<byte>>?> TryScanAsync(
            Shard shard, byte[] query, TimeSpan timeout, CancellationToken cancellation)
        {
            if (!EntityRequest.Parser.ParseFrom(query).Scan.HasChangedSince)
            {
                return inner.TryScanAsync(shard, query, timeout, cancellation);
            }

            Refusals++;
            throw new RequestRefusedException(ResponseOutcome.Refused, EntityRequests.Malformed);
        }

        public ReadPredictor? PredictorOf(EntityCall call) => inner.PredictorOf(call);

        public ValueTask<CallReply?> TryCallAsync(
            EntityCall call, ReadPredictor predictor, TimeSpan timeout, CancellationToken cancellation) =>
            inner.TryCallAsync(call, predictor, timeout, cancellation);

        public ValueTask<Reply<ReadOnlyMemory<byte>>?> TryQueryAsync(
            EntityRequest query, TimeSpan timeout, CancellationToken cancellation) =>
            inner.TryQueryAsync(query, timeout, cancellation);

        public ValueTask<byte[]?> TryPeekAsync(EntityRequest query, TimeSpan timeout, CancellationToken cancellation) =>
            inner.TryPeekAsync(query, timeout, cancellation);
    }
}
