using ActorPhysics.Client.Tests.Fakes;
using ActorPhysics.Wire.Commands;

namespace ActorPhysics.Client.Tests;

public sealed class SilenceTests
{
    private static readonly TimeSpan Unlimited = Timeout.InfiniteTimeSpan;

    private readonly ManualClock _clock = new();

    [Theory]
    [InlineData(200)]
    [InlineData(Timeout.Infinite)]
    public async Task Status_calls_get_a_new_connection_for_one_that_fell_silent(int timeoutMs)
    {
        await using var cluster = new FakeCluster(nodes: 1);
        await using ActorPhysicsClient client = await ConnectAsync(cluster, TimeSpan.FromMilliseconds(timeoutMs));
        cluster.Nodes[0].StrandConnections();

        var status = client.StatusAsync();
        await PassTimeUntilAsync(() =>
        {
            status = status.IsCompleted && status.Result[0].Status is null ? client.StatusAsync() : status;
            return status.IsCompleted && status.Result[0].Status is not null;
        });

        Assert.True(cluster.Nodes[0].Accepted > 1);
    }

    [Fact]
    public async Task A_paused_node_keeps_its_connection_and_answers_what_waited()
    {
        await using var cluster = new FakeCluster(nodes: 1) { InterceptStatus = _ => true };
        await using ActorPhysicsClient client = await ConnectAsync(cluster, Unlimited, connectTimeout: TimeSpan.FromDays(1));
        FakeNode node = cluster.Nodes[0];
        node.Greets = false;

        var status = client.StatusAsync();
        for (int accepted = 2; accepted <= 4; accepted++)
        {
            await PassTimeUntilAsync(() => node.Accepted >= accepted);
            _clock.Advance(TimeSpan.FromDays(1));
        }

        cluster.InterceptStatus = _ => false;
        cluster.Handle(cluster.Calls[0]);
        Assert.NotNull((await status.Soon())[0].Status);
    }

    [Fact]
    public async Task Followers_are_woken_and_the_successor_is_found_while_the_silent_leader_is_still_being_dialled()
    {
        await using var cluster = new FakeCluster();
        cluster.Nodes[0].Greets = false;
        await using ActorPhysicsClient client = await ConnectAsync(cluster, Unlimited);

        var written = client.WriteText("a").AsTask();
        await PassTimeUntilAsync(() => cluster.Calls.Where(call => call.CommandKind == CommandKind.NoteTime).DistinctBy(call => call.Node).Count() == 2);
        cluster.Elect(cluster.Nodes[1]);
        await PassTimeUntilAsync(() => cluster.Calls.Exists(call => call.IsUserCommand));

        Assert.Equal("a=1", (await written.Soon()).Text());
    }

    private Task<ActorPhysicsClient> ConnectAsync(FakeCluster cluster, TimeSpan requestTimeout, TimeSpan? connectTimeout = null) =>
        cluster.ConnectAsync(options => options with { Clock = _clock, RequestTimeout = requestTimeout, ConnectTimeout = connectTimeout ?? Unlimited });

    private async Task PassTimeUntilAsync(Func<bool> condition)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (!condition())
        {
            deadline.Token.ThrowIfCancellationRequested();
            _clock.Advance(TimeSpan.FromMilliseconds(100));
            await Task.Delay(TimeSpan.FromMilliseconds(5), CancellationToken.None);
        }
    }
}
