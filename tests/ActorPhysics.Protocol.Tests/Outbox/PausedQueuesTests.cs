using ActorPhysics.Core.Outbox;

namespace ActorPhysics.Protocol.Tests.Outbox;

/// <summary>In the tables, +a pauses the queue a, -a resumes it, and * stands for all queues.</summary>
public sealed class PausedQueuesTests
{
    private static readonly string[] Names = ["a", "b", "c", OwedQueues.Timers, OwedQueues.Messages];

    [Theory]
    [InlineData("+a", "a")]
    [InlineData("+a +a -a", "")]
    [InlineData("-a", "")]
    [InlineData("+*", "a b c $timers")]
    [InlineData("+* -b", "a c $timers")]
    [InlineData("+* -b +*", "a b c $timers")]
    [InlineData("+a +$timers -*", "")]
    public void The_last_command_that_names_a_queue_decides(string commands, string paused)
    {
        Assert.Equal(paused, PausedIn(After(commands)));
        Assert.Equal(paused == "", After(commands).IsEmpty);
    }

    [Theory]
    [InlineData("+a", "+b", "a b")]
    [InlineData("+* -a -b", "+a", "a c $timers")]
    [InlineData("+* -a -b", "+* -b -c", "a c $timers")]
    [InlineData("-*", "+* -a", "b c $timers")]
    public void A_merge_keeps_the_pauses_of_both_groups(string one, string other, string paused)
    {
        Assert.Equal(paused, PausedIn(After(one).Union(After(other))));
        Assert.Equal(paused, PausedIn(After(other).Union(After(one))));
    }

    [Fact]
    public void A_group_keeps_at_most_1000_names()
    {
        PausedQueues full = After(string.Join(' ', Enumerable.Range(0, 1000).Select(number => $"+{number}")));

        Assert.Contains("at most 1000", new SetPaused("more", IsPaused: true).ObjectionIn(full), StringComparison.Ordinal);
        Assert.Null(new SetPaused("7", IsPaused: false).ObjectionIn(full));
        Assert.Null(new SetPaused(Queue: null, IsPaused: true).ObjectionIn(full));
    }

    private static PausedQueues After(string commands) => commands.Split(' ')
        .Aggregate(PausedQueues.None, (paused, command) => new SetPaused(command[1] == '*' ? null : command[1..], command[0] == '+').ApplyTo(paused));

    private static string PausedIn(PausedQueues paused) => string.Join(' ', Names.Where(paused.Contains));
}
