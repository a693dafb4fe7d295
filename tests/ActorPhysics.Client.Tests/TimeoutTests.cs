using ActorPhysics.Client.Spaces;
using ActorPhysics.Client.Tests.Fakes;
using ActorPhysics.Client.Transactions;

namespace ActorPhysics.Client.Tests;

public sealed class TimeoutTests
{
    public static TheoryData<long> Unlimited => [Timeout.InfiniteTimeSpan.Ticks, TimeSpan.MaxValue.Ticks, TimeSpan.FromDays(1000).Ticks];

    [Theory]
    [MemberData(nameof(Unlimited))]
    public async Task A_write_without_a_limit_outlasts_one_that_waits_a_day(long ticks)
    {
        var (clock, unlimited) = (new ManualClock(), new TimeSpan(ticks));
        await using var cluster = new FakeCluster { Intercept = call => call.IsUserCommand };
        await using ActorPhysicsClient client = await cluster.ConnectAsync(
            options => options with { Clock = clock, RequestTimeout = unlimited, ConnectTimeout = unlimited, AttemptTimeout = unlimited });
        var byOptions = client.WriteText("a").AsTask();
        var byArgument = client.WriteText("b", unlimited).AsTask();
        var limited = client.WriteText("c", TimeSpan.FromDays(1)).AsTask();
        await Waiting.Until(() => cluster.UserCommands.Count == 3);

        clock.Advance(TimeSpan.FromDays(2));
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => limited.Soon());
        cluster.UserCommands.ForEach(cluster.Serve);

        Assert.Equal(("a=1", "b=2"), ((await byOptions.Soon()).Text(), (await byArgument.Soon()).Text()));
    }

    [Fact]
    public async Task A_timeout_names_the_node_that_owes_the_answer()
    {
        var clock = new ManualClock();
        await using var cluster = new FakeCluster { Intercept = call => call.IsUserCommand };
        await using ActorPhysicsClient client =
            await cluster.ConnectAsync(options => options with { Clock = clock, AttemptTimeout = Timeout.InfiniteTimeSpan });
        var write = client.WriteText("a", TimeSpan.FromSeconds(10)).AsTask();
        await Waiting.Until(() => cluster.UserCommands.Count == 1);

        clock.Advance(TimeSpan.FromSeconds(11));

        var timeout = await Assert.ThrowsAsync<OutcomeUnknownException>(() => write.Soon());
        Assert.Contains($"{cluster.UserCommands[0].Node.Address} did not answer the request in time.", timeout.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, "Only followers answered.")]
    [InlineData(false, "No node knows of a leader.")]
    public async Task A_timeout_without_a_leader_says_whether_the_nodes_know_of_one(bool eachFollowsAnother, string reason)
    {
        var clock = new ManualClock();
        await using var cluster = new FakeCluster();
        cluster.InterceptStatus = call =>
        {
            cluster.Elect(eachFollowsAnother ? cluster.Nodes.First(node => node != call.Node) : null);
            return false;
        };
        await using ActorPhysicsClient client = await cluster.ConnectAsync(options => options with { Clock = clock });
        var read = client.ReadText("a", timeout: TimeSpan.FromSeconds(10)).AsTask();
        bool IsSearchPaused() =>
            Enumerable.Range(1, cluster.Options.LongestBackoff.Milliseconds).Any(pause => clock.HasTimerIn(TimeSpan.FromMilliseconds(pause)));
        await Waiting.Until(IsSearchPaused);

        clock.Advance(TimeSpan.FromSeconds(11));

        var timeout = await Assert.ThrowsAsync<RequestTimedOutException>(() => read.Soon());
        Assert.Contains(reason, timeout.Message, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Unlimited))]
    public async Task Scans_and_transactions_accept_no_limit(long ticks)
    {
        await using var space = new FakeSpace();
        (ActorPhysicsClient client, KvSpaceClient kv) = await space.ConnectAsync();
        await using ActorPhysicsClient closing = client;

        Assert.Equal(3, (await kv.Space.ReadShardsAsync(Core.Space.KeyRange.All, Wire.Machines.KvQueries.Range(), timeout: new TimeSpan(ticks)).Soon()).Count);

        space.Intercept = call => call.CommandKind == Wire.Commands.CommandKind.Execute;
        _ = client.Transactions.ExecuteAsync([kv.Add("a", 1)], new TimeSpan(ticks));
        await Waiting.Until(() => space.Cluster.Calls.Any(space.Intercept));
        Assert.Equal(uint.MaxValue, space.Cluster.Calls.First(space.Intercept).PatienceMs);
    }
}
