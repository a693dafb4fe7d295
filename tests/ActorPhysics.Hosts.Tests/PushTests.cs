using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Streams;
using ActorPhysics.Client.Tests.Fakes;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Protos.Streams;
using ActorPhysics.Wire.Requests;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Hosts.Tests;

/// <summary>The node's side of push. <c>ChangeWatchTests</c> has the client's side, and <see cref="StreamTests"/> both.</summary>
[Collection(nameof(SharedClusters))]
public sealed class PushTests(SharedClusters clusters)
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);
    private static readonly byte[] Describe = StreamMapping.Encode(new StreamRequest { Stream = StreamMapping.Utf8("cart"), Describe = true });
    private static readonly byte[] ReadClock = StreamMapping.Encode(new StreamRequest { ReadClock = true });

    [Theory]
    [BothHosts]
    [InlineData(Host.SeveralLoops)]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task A_leader_holds_a_wait_until_its_answer_or_its_range_changes(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 1).StartAsync();
        StreamClient streams = await CreateAsync(cluster, replicas: 1);
        Func<Task<bool>> cart = await WaitOfAsync(cluster, streams, Describe);

        Task<bool> held = cart();
        await streams.AppendAsync("other", new byte[1]);
        Assert.False(await held);

        Task changed = HostCluster.UntilAsync(cart);
        await streams.AppendAsync("cart", new byte[1]);
        await changed;

        changed = HostCluster.UntilAsync(await WaitOfAsync(cluster, streams, ReadClock));
        await HostCluster.UntilAsync(async () => (await new ControlClient(streams.Client).SplitIntoAsync("events", 2)).IsSo);
        await changed;
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task Waits_leave_a_group_quiescent_and_end_with_its_leadership()
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 2).StartAsync();
        StreamClient streams = await CreateAsync(cluster, replicas: 2);
        GroupId group = (await streams.Space.MapAsync()).Shards[0].Group;
        await HostCluster.UntilLeadsAsync(streams.Client, group, new NodeId(1));
        Task ended = HostCluster.UntilAsync(await WaitOfAsync(cluster, streams, Describe));

        await HostCluster.UntilAsync(async () => await cluster.StatusAsync(1) is var status && status.GroupsSilent == status.Groups.Length);
        await HostCluster.UntilLeadsAsync(streams.Client, group, new NodeId(2));
        await ended;
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task Waits_are_bounded_and_leave_room_for_other_requests()
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 1, "limits.max-pending-requests-per-connection = 16").StartAsync();
        StreamClient streams = await CreateAsync(cluster, replicas: 1);
        Func<Task<bool>> cart = await WaitOfAsync(cluster, streams, Describe);
        GroupId group = (await streams.Space.MapAsync()).Shards[0].Group;

        var refusal = await Assert.ThrowsAsync<RequestRefusedException>(() => HasChangedAsync(cluster, streams, group, new(new byte[4 << 20], null, [])));
        Assert.Equal(ResponseOutcome.Overloaded, refusal.Outcome);

        await HostCluster.UntilAsync(async () =>
            await Record.ExceptionAsync(() => Task.WhenAll(Enumerable.Range(0, 9).Select(_ => cart()))) is RequestRefusedException { Outcome: ResponseOutcome.Overloaded });
    }

    [Fact]
    public async Task A_feed_of_one_range_returns_its_streams_and_keeps_its_offset_elsewhere()
    {
        StreamClient streams = await CreateAsync(await clusters.OfAsync(Host.Standalone), replicas: 1, space: "ranges");
        string[] others = ["a", "b", "c", "d", "e", "f"];
        await Task.WhenAll(others.Append("cart").Select(name => streams.AppendAsync(name, new byte[1])));
        var point = HashPoint.Of("cart"u8);
        KeyRange range = KeyRange.TryCreate(KeyPoint.At(point), KeyPoint.At(new HashPoint(point.Value + 1)))!.Value;
        var reader = new FeedReader(new FeedSource(streams.Client, streams.Space, Timeout: null, PageSize: 2) { Range = range }, new ReadFeed(), FeedOffset.Start, isLive: false);

        Assert.Equal("cart", Assert.Single(await reader.ReadAsync(default).ToListAsync()).Stream.ToStringUtf8());
        Assert.Equal(others, (await streams.ReadFeedAsync(after: reader.Offset).ToListAsync()).Select(each => each.Event.Stream).Order(StringComparer.Ordinal));
    }

    [Theory]
    [BothHosts]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task Live_readers_get_events_and_fences_without_polling(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 1).StartAsync();
        StreamClient writer = await CreateAsync(cluster, replicas: 1);
        await writer.AppendAsync("cart", new byte[1]);

        // No timer of this client ever fires.
        await using ActorPhysicsClient client = await ActorPhysicsClient.ConnectAsync(new ClientOptions { Nodes = [cluster.AddressOf(1)], Clock = new ManualClock() });
        var streams = new StreamClient(client, "events");
        StreamConsumer consumer = await streams.OpenConsumerAsync("cart", "billing").WaitAsync(Patience);
        IAsyncEnumerable<StreamEvent>[] sources = [consumer.FollowAsync(), streams.FollowAsync("cart"), streams.FollowFeedAsync().Select(each => each.Event)];
        IAsyncEnumerator<StreamEvent>[] readers = Array.ConvertAll(sources, source => source.GetAsyncEnumerator());
        Task NextAsync() => Task.WhenAll(readers.Select(reader => reader.MoveNextAsync().AsTask())).WaitAsync(Patience);

        await NextAsync();
        for (int sequence = 2; sequence <= 4; sequence++)
        {
            await Task.WhenAll(NextAsync(), writer.AppendAsync("cart", new byte[1]));
            Assert.All(readers, reader => Assert.Equal(sequence, reader.Current.Sequence));
        }

        await Task.WhenAll(Assert.ThrowsAsync<StreamFencedException>(() => readers[0].MoveNextAsync().AsTask().WaitAsync(Patience)), writer.OpenConsumerAsync("cart", "billing"));
    }

    private static async Task<StreamClient> CreateAsync(HostCluster cluster, int replicas, string space = "events")
    {
        ActorPhysicsClient client = await cluster.ConnectAsync();
        var settings = new SpaceSettings { Name = space, Specification = "stream", Replicas = replicas, InitialShards = 1 };
        await HostCluster.UntilAsync(async () => (await new ControlClient(client).CreateSpaceAsync(settings)).IsSo);
        return new StreamClient(client, space);
    }

    /// <summary>Returns a call that waits once, at node 1, for the query's present answer to change.</summary>
    private static async Task<Func<Task<bool>>> WaitOfAsync(HostCluster cluster, StreamClient streams, byte[] query)
    {
        var answer = Assert.Single(await streams.Space.ReadShardsAsync(KeyRange.All, query));
        return () => HasChangedAsync(cluster, streams, answer.Shard.Group, new(query, KeyRange.All, AnswerDigest.Of(answer.Reply.Result.Span)));
    }

    private static async Task<bool> HasChangedAsync(HostCluster cluster, StreamClient streams, GroupId group, AwaitChangeOperation wait) =>
        (await streams.Client.OrderAsync(cluster.AddressOf(1), RequestKind.AwaitChange, group, wait.Encode(), Patience, default)).IsEmpty;
}
