using ActorPhysics.Entities.Flows;
using ActorPhysics.Entities.Server.Execution;

namespace ActorPhysics.Entities.Tests.Scheduling;

public sealed class BacklogShareTests
{
    [Theory]
    [InlineData(5000, 1, 15)]
    [InlineData(1000, 1, 67)]
    [InlineData(100, 10, 600)]
    public void Large_deliveries_enter_the_log_in_turn_and_the_rest_are_postponed(int rows, int atOnce, int admitted)
    {
        var window = new DeliveryWindow();
        Queue<(int Number, Action End)> log = [];

        Assert.Equal(admitted, Enumerable.Range(0, 600).Count(number => window.TryAdd(rows, end => log.Enqueue((number, end)))));

        for (int expected = 0; expected < admitted; expected++)
        {
            Assert.Equal(Math.Min(atOnce, admitted - expected), log.Count);
            (int number, Action end) = log.Dequeue();
            Assert.Equal(expected, number);
            end();
        }

        Assert.True(window.TryAdd(rows, end => log.Enqueue((0, end))));
        Assert.Single(log);
    }

    [Fact]
    public void Clients_pass_the_waiting_handlers_of_deliveries_and_do_not_starve_them()
    {
        var queue = new HandlerQueue();
        string order = "";
        foreach (char kind in "dddcccccccccc")
        {
            queue.Add(() => order += kind, isDelivery: kind == 'd', tick: queue.Count);
        }

        Assert.Equal(0, queue.OldestTick);
        while (queue.Count > 0)
        {
            queue.Take()();
        }

        Assert.Equal("ccccccccdccdd", order);
    }

    [Theory]
    [InlineData(4)]
    [InlineData(400)]
    public void The_estimate_of_a_backlog_is_near_what_it_adds_to_the_store(int nameLength)
    {
        var shard = new TestShard();
        shard.Commit("t/a", TestShard.Sending(Enumerable.Range(0, 1000).Select(i => TestShard.Message($"t/{i}", new string('n', nameLength)))));

        Assert.InRange((double)shard.State.Queues.StoredBytes / shard.Machine.SizeBytes!.Value, 0.9, 1.25);
    }
}
