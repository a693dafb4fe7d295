using System.Collections.Concurrent;
using System.Diagnostics;

namespace ActorPhysics.Simulation.Tests.Trips;

/// <summary>A listener changes what all nodes of the process send, so these tests run alone.</summary>
[Collection(nameof(TransactionSpanTests))]
[CollectionDefinition(nameof(TransactionSpanTests), DisableParallelization = true)]
public sealed class TransactionSpanTests
{
    [Fact]
    public void A_span_has_the_attempts_the_changed_entity_and_the_reads() => TransactionPlots.Play(world =>
    {
        ConcurrentQueue<Activity> spans = [];
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "ActorPhysics",
            Sample = (ref _) => ActivitySamplingResult.AllData,
            ActivityStopped = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        string[] purses = [world.NewPurse(shard: 1, coins: 1), world.NewPurse(shard: 2, coins: 1)];
        TaskCompletionSource pause = new();
        int runs = 0;
        Task call = world.Begin(() => world.Client.TransactAsync(async transaction =>
        {
            await transaction.AddAsync(purses[0], 1);
            await world.Client.States<PurseState>().GetAsync(purses[1]);
            runs++;
            await pause.Task;
        }));
        world.Stage.Until(() => runs == 1);

        world.Add(purses[1], 1);
        world.Stage.Run.Nodes[0].Act(pause.SetResult);
        world.Stage.Until(() => call.IsCompleted);

        Activity span = Assert.Single(spans, each => each.DisplayName == "transaction purse/AddCoins");
        Assert.Equal(2, span.GetTagItem("actorphysics.attempts"));
        Assert.Equal($"purse/{purses[1]}", Assert.Single(Assert.Single(span.Events).Tags).Value);
        Assert.Equal(2, spans.Count(each => each.DisplayName == "get purse" && each.Parent == span));
    });
}
