using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Protocol.Tests.Outbox;

public sealed class ThrottleTests
{
    private static readonly MonotonicTime Start = MonotonicTime.FromMilliseconds(1000);

    [Theory]
    [InlineData(10, 1, 1, 100)]
    [InlineData(30, 3, 1, 100)]
    [InlineData(30, 3, 4, 100)]
    [InlineData(0.5, 1, 2, 5)]
    [InlineData(3000, 1, 2, 30_000)]
    public void The_groups_of_a_node_share_its_part_of_the_rate(double rate, int nodes, int groups, int attemptsInTenSeconds)
    {
        var policies = new DestinationPolicies(_ => new OutboxPolicy { RatePerSecond = rate }, () => nodes);
        Throttle[] throttles = [.. Enumerable.Range(0, groups).Select(_ => new Throttle("cards", policies))];
        int[] begun = new int[groups];

        // The timer is coarser than the highest rate.
        for (MonotonicTime now = Start; now < Start + TimeSpan.FromSeconds(10); now += TimeSpan.FromMilliseconds(5))
        {
            for (int group = 0; group < groups; group++)
            {
                for (; throttles[group].NextStart(now) <= now; begun[group]++)
                {
                    throttles[group].Begin(now);
                    throttles[group].End(DeliveryOutcome.Delivered);
                }
            }
        }

        Assert.InRange(begun.Sum(), attemptsInTenSeconds * 0.99, attemptsInTenSeconds);
        Assert.All(begun, count => Assert.True(count > 0));
    }

    [Fact]
    public void Groups_that_were_paused_together_do_not_begin_together()
    {
        var policies = DestinationPolicies.Uniform(new OutboxPolicy { RatePerSecond = 1 });
        Throttle[] throttles = [.. Enumerable.Range(0, 8).Select(_ => new Throttle("cards", policies))];
        Array.ForEach(throttles, throttle => throttle.NextStart(Start));
        MonotonicTime resumed = Start + TimeSpan.FromHours(1);

        Assert.Single(throttles, throttle => throttle.NextStart(resumed) <= resumed);
    }

    [Fact]
    public void An_idle_time_saves_up_no_burst()
    {
        var policies = DestinationPolicies.Uniform(new OutboxPolicy { RatePerSecond = 10 });
        policies.Reserve("cards", Start);
        MonotonicTime later = Start + TimeSpan.FromHours(1);

        Assert.Equal(later, policies.Reserve("cards", later));
        Assert.Equal(later + TimeSpan.FromMilliseconds(100), policies.Reserve("cards", later));
        Assert.Equal(later, policies.Reserve("mail", later));
    }

    [Fact]
    public void A_full_queue_waits_for_an_attempt_to_end()
    {
        var throttle = new Throttle("cards", DestinationPolicies.Uniform(new OutboxPolicy { MostInFlight = 1 }));
        throttle.Begin(Start);
        Assert.True(throttle.NextStart(Start).IsNever);

        throttle.End(DeliveryOutcome.Failed);
        Assert.Equal(Start, throttle.NextStart(Start));
    }

    [Theory]
    [InlineData("cards", Throttle.FailuresOfOutage - 1, DeliveryOutcome.Failed, 50)]
    [InlineData("cards", Throttle.FailuresOfOutage - 2, DeliveryOutcome.Failed, 0)]
    [InlineData("cards", Throttle.FailuresOfOutage, DeliveryOutcome.Delivered, 0)]
    [InlineData("cards", Throttle.FailuresOfOutage, DeliveryOutcome.Refused, 0)]
    [InlineData(OwedQueues.Timers, Throttle.FailuresOfOutage, DeliveryOutcome.Failed, 0)]
    public void A_destination_that_always_fails_is_tried_slowly_until_it_answers(string queue, int failures, DeliveryOutcome last, int pauseMs)
    {
        var throttle = new Throttle(queue, DestinationPolicies.Uniform(new OutboxPolicy()));
        foreach (DeliveryOutcome outcome in Enumerable.Repeat(DeliveryOutcome.Failed, failures).Append(last))
        {
            throttle.Begin(Start);
            throttle.End(outcome);
        }

        Assert.Equal(Start + TimeSpan.FromMilliseconds(pauseMs), throttle.NextStart(Start));
    }
}
