using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Monitoring;

namespace ActorPhysics.Hosting.Tests.Monitoring;

public sealed class BacklogTests
{
    private static readonly LogTime Now = new(1_000_000);

    [Theory]
    [InlineData("cards", 59, 0, false, "")]
    [InlineData("cards", 60, 0, false, "7 item(s) wait for 'cards', the oldest for 60 s.")]
    [InlineData("$timers", 90, 0, false, "7 timer(s) are due, and the oldest is 90 s late.")]
    [InlineData("$entity", 90, 0, false, "7 message(s) to entities wait, the oldest for 90 s.")]
    [InlineData("cards", -5, 2, false, "It has 2 dead letter(s), in 'cards'.")]
    [InlineData("cards", 900, 0, true, "Delivery to 'cards' is paused.")]
    [InlineData("crads", 0, 0, false, "Effects for 'crads' cannot be delivered, because this node has no such destination; it has 'cards'.")]
    public void Health_names_the_queue_that_needs_an_operator(string name, int ageSeconds, int dead, bool isPaused, string notice)
    {
        PausedQueues paused = PausedQueues.None.With(name, isPaused);
        var queue = new QueueStatus(name, Pending: 7, dead, new LogTime((ulong)(1_000_000 - (ageSeconds * 1000))));

        IEnumerable<string> notices = new BacklogReading(paused.Describe([queue]), paused, Now).Notices(["cards"]);

        Assert.Equal(notice, string.Concat(notices.Select(text => text[..(text.IndexOf(". ", StringComparison.Ordinal) + 1)])));
    }

    [Fact]
    public void Health_names_a_queue_that_is_full()
    {
        var backlog =
            new BacklogReading([new QueueStatus("cards", 7, Dead: 0, Now), new QueueStatus("mail", 7, Dead: 0, Now)],
                PausedQueues.None, Now);

        string notice = Assert.Single(backlog.Notices(["cards", "mail"], isFull: queue => queue == "cards"));

        Assert.StartsWith("The backlog of 'cards' has reached its limit.", notice, StringComparison.Ordinal);
    }
}
