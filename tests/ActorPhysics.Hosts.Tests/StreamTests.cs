using System.Text;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Client.Streams;
using ActorPhysics.Core.Space;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Hosts.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class StreamTests
{
    [Theory]
    [BothHosts]
    [InlineData(Host.AkkaSql)]
    public async Task Streams_keep_their_events_consumers_and_offsets_while_shards_change(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 2).StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        var control = new ControlClient(client);
        await HostCluster.UntilAsync(async () => (await control.CreateSpaceAsync(new SpaceSettings { Name = "events", Specification = "stream", Replicas = 2 })).IsSo);
        var streams = new StreamClient(client, "events") { PageSize = 3 };
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(5));

        await FeedsSurviveResharding(streams, control, deadline.Token);
        await WritersAndConsumersAreFenced(streams);
        await RetentionLeavesACliff(streams);
        await LimitsHold(streams, client);
        if (host == Host.Standalone)
        {
            await CommandsWork(cluster);
        }
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static async Task FeedsSurviveResharding(StreamClient streams, ControlClient control, CancellationToken cancellation)
    {
        string[] names = [.. Enumerable.Range(0, 8).Select(each => $"order/{each} é")];
        Task AppendAsync(long last) => Task.WhenAll(names.Select(name =>
            streams.AppendAsync(name, [new NewEvent(Bytes(name)) { Tags = ["order"] }], new AppendOptions { ExpectedSequence = last }, cancellation)));
        Task<List<FeedEvent>> live = streams.FollowFeedAsync(cancellation: cancellation).CollectAsync(24);
        Task<List<StreamEvent>> followed = streams.FollowAsync(names[0], to: 3, cancellation: cancellation).CollectAsync();
        List<FeedEvent> resumed = [];
        async Task ResumeAsync(int count) => resumed.AddRange(await streams
            .ReadFeedAsync("order", resumed is [.., var last] ? FeedOffset.Parse(last.Offset.ToString()) : null, cancellation: cancellation).CollectAsync(count));

        await AppendAsync(0);
        await ResumeAsync(5);
        await HostCluster.UntilAsync(async () => (await control.SplitIntoAsync("events", 2, cancellation: cancellation)).IsSo);
        await AppendAsync(1);
        await ResumeAsync(6);
        await HostCluster.UntilAsync(async () => (await control.MergeIntoAsync("events", 1, cancellation: cancellation)).IsSo);
        FeedOffset end = await streams.FeedEndAsync(cancellation);
        await AppendAsync(2);
        await ResumeAsync(100);

        foreach (List<FeedEvent> feed in new[] { resumed, await live })
        {
            Assert.All(names, name => Assert.Equal([1, 2, 3], feed.Where(each => each.Event.Stream == name).Select(each => each.Event.Sequence)));
            Assert.Equal(feed, feed.DistinctBy(each => each.Offset).OrderBy(each => each.Offset));
        }

        Assert.Equal(3, (await followed).Count);
        Assert.Equal(8, (await streams.ReadFeedAsync(after: end, cancellation: cancellation).CollectAsync()).Count);
        Assert.Equal(names, (await streams.ListAsync(cancellation).CollectAsync()).Order(StringComparer.Ordinal));
    }

    private static async Task WritersAndConsumersAreFenced(StreamClient streams)
    {
        var writer = new AppendOptions { Epoch = (await streams.FenceAsync("cart")).Epoch };
        Assert.Equal(3, await streams.AppendAsync("cart", new NewEvent[3], writer));
        Assert.Equal(3, (await streams.FenceAsync("cart")).LastSequence);
        await Assert.ThrowsAsync<StreamFencedException>(() => streams.AppendAsync("cart", new NewEvent[1], writer));
        Assert.Equal(3, (await Assert.ThrowsAsync<StreamConflictException>(() => streams.AppendAsync("cart", Bytes("late"), expectedSequence: 2))).LastSequence);

        StreamConsumer first = await streams.OpenConsumerAsync("cart", "billing");
        await first.CommitAsync(1);
        StreamConsumer second = await streams.OpenConsumerAsync("cart", "billing");
        await Assert.ThrowsAsync<StreamFencedException>(() => first.CommitAsync(2));
        await Assert.ThrowsAsync<StreamFencedException>(() => first.ReadAsync().CollectAsync());
        await Assert.ThrowsAsync<RequestRefusedException>(() => second.CommitAsync(4));
        Assert.Equal([2, 3], (await second.ReadAsync().CollectAsync()).Select(each => each.Sequence));
        Assert.Equal(new ConsumerInfo("billing", 1, Lag: 2, IsBelowCliff: false), Assert.Single(await streams.ListConsumersAsync("cart").CollectAsync()));
    }

    private static async Task RetentionLeavesACliff(StreamClient streams)
    {
        await streams.SetRetentionAsync("clicks", new StreamRetention { MaxAge = TimeSpan.FromMilliseconds(1) });
        await streams.AppendAsync("clicks", [.. Enumerable.Repeat(new NewEvent { Tags = ["click"] }, 1500)]);

        // Nobody writes, so the leader has to log the time itself, several times.
        await HostCluster.UntilAsync(async () => (await streams.DescribeAsync("clicks")).Events == 0);

        var cliff = await Assert.ThrowsAsync<StreamCliffException>(() => streams.ReadPageAsync("clicks", from: 7));
        Assert.Equal((7L, 1500L, 1501L), (cliff.MissingFrom, cliff.MissingThrough, cliff.ResumeAt));
        cliff = await Assert.ThrowsAsync<StreamCliffException>(() => streams.ReadFeedAsync("click").CollectAsync());
        Assert.Empty(await streams.ReadFeedAsync("click", cliff.ResumeOffset).CollectAsync());
    }

    private static async Task LimitsHold(StreamClient streams, ActorPhysicsClient client)
    {
        string name = new('n', StreamLimits.MaxNameBytes);
        await streams.AppendAsync(name, new byte[1_500_000]);
        Assert.Equal(1_500_000, Assert.Single(await streams.ReadAsync(name).CollectAsync()).Data.Length);
        await Assert.ThrowsAsync<ArgumentException>(() => streams.AppendAsync(name, new byte[StreamLimits.MaxAppendBytes]));
        await Assert.ThrowsAsync<RequestRefusedException>(async () => await new KvSpaceClient(client, "events").PutAsync("key", Bytes("value")));

        await Task.WhenAll(streams.PutBlobAsync(name, "1/a", Bytes("old")), streams.PutBlobAsync(name, "2/a", default));
        await streams.DeleteBlobsAsync(name, "1/");
        Assert.Equal("2/a", Assert.Single(await streams.ListBlobsAsync(name).CollectAsync()));
        Assert.Null(await streams.GetBlobAsync(name, "1/a"));
        Assert.Equal(0, (await streams.GetBlobAsync(name, "2/a"))?.Length);
    }

    private static async Task CommandsWork(HostCluster cluster)
    {
        await cluster.SucceedsAsync("append", "cart", "paid", "--expect", "3");
        Assert.Equal("\n\npaid\n", await cluster.SucceedsAsync("consume", "cart", "--consumer", "billing"));
        Assert.Contains("billing: position 4, lag 0", await cluster.SucceedsAsync("streams", "retention", "cart", "--max-events", "1"), StringComparison.Ordinal);
        CliResult cliff = await cluster.RunAsync("consume", "cart", "--from", "2", "--space", "events");
        Assert.Equal(1, cliff.ExitCode);
        Assert.Contains("events 2 to 3 of stream 'cart' were trimmed by retention. Resume at 4.", cliff.ToString(), StringComparison.Ordinal);
    }
}

file static class AsyncSequences
{
    public static Task<List<T>> CollectAsync<T>(this IAsyncEnumerable<T> items, int limit = int.MaxValue) => items.Take(limit).ToListAsync().AsTask();
}
