using System.IO.Pipelines;
using System.Net;
using System.Net.ServerSentEvents;
using System.Text.Json;
using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Xunit.Abstractions;

namespace ActorPhysics.Hosts.Tests.Entities.Progress;

#pragma warning disable MA0040 // The tokens at hand are those of attempts, and of the web service's lifetime.

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ProgressTests(Stories stories, ITestOutputHelper output) : IClassFixture<Stories>
{
    private readonly string _id = $"{Guid.NewGuid():N}";

    [Theory]
    [InlineData(Host.SeveralLoops, "plain")]
    [InlineData(Host.Akka, "logged")]
    public async Task A_front_end_follows_retries_and_later_calls_until_an_erasure(Host host, string destination)
    {
        HostCluster cluster = await stories.OfAsync(host);
        EntityRef story = EntityClient.Remote(await cluster.ConnectAsync()).Get("story", _id);
        IAsyncEnumerator<CallProgress<string>> reader = Follow(story);
        Task early = ExpectAsync(reader, "Reset", " a\r\n\ud83d", "\ude00");

        Telling first = await stories.BeginAsync(story, destination);
        first.Call.Report(" a\r\n\ud83d");
        first.Call.Report("\ude00");
        await early;
        first.End.SetException(new IOException("The provider has hung up."));
        Telling second = await stories.NextAttemptAsync(story);
        await ExpectAsync(reader, "Reset");
        first.Call.Report("stale");
        second.Call.Report("b");
        second.End.SetResult();
        await ExpectAsync(reader, "b", "End");
        Assert.Equal((destination, 2), (reader.Current.Destination, reader.Current.Attempt));
        await ExpectAsync(Follow(StoryAt(cluster, 2)), "Reset", "b", "End");

        Telling next = await stories.BeginAsync(story, destination);
        next.Call.Report("c");
        await ExpectAsync(reader, "Reset", "c");
        await story.AskAsync(new EraseStory());
        next.Call.Report("secret");
        await ExpectAsync(reader, "Reset", "End");
        next.End.SetResult();
    }

    [Theory]
    [InlineData(Host.SeveralLoops)]
    [InlineData(Host.Akka)]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task A_reader_goes_on_through_changes_of_leader_a_split_and_a_merge(Host host)
    {
        HostCluster cluster = await stories.OfAsync(host);
        ActorPhysicsClient client = await cluster.ConnectAsync();
        var control = new ControlClient(client);
        EntityRef story = StoryAt(cluster, 1);
        IAsyncEnumerator<CallProgress<string>> reader = Follow(story);
        Telling telling = await stories.BeginAsync(story);
        telling.Call.Report("a");
        await ExpectAsync(reader, "Reset", "a");
        GroupId group = await GroupOfAsync(story);

        await GoOnAfterAsync(HostCluster.UntilLeadsAsync(client, group, new NodeId(2)), "b");
        await GoOnAfterAsync(HostCluster.UntilLeadsAsync(client, group, new NodeId(3)), "c");
        await GoOnAfterAsync(control.SplitIntoAsync("entities", 8), "d");
        await GoOnAfterAsync(control.MergeIntoAsync("entities", 4), "e");

        telling.End.SetResult();
        await ExpectAsync(reader, "End");
        await ExpectAsync(Follow(StoryAt(cluster, 2)), "Reset", "a", "b", "c", "d", "e", "End");

        async Task GoOnAfterAsync(Task change, string piece)
        {
            Task waiting = ExpectAsync(reader, piece);
            await change;
            telling.Call.Report(piece);
            await waiting;
        }
    }

    [Fact]
    public async Task A_browser_that_reads_nothing_does_not_hold_up_the_stop()
    {
        HostCluster cluster = await stories.OfAsync(Host.SeveralLoops);
        await using WebApplication web = await ServeAsync(cluster);
        var stalled = new Pipe(new PipeOptions(pauseWriterThreshold: 1, resumeWriterThreshold: 1));
        var http = new DefaultHttpContext { RequestServices = web.Services, Response = { Body = stalled.Writer.AsStream() } };
        Task response = StoryAt(cluster, 1).ProgressAsEvents().ExecuteAsync(http);
        await stalled.Reader.ReadAsync();
        Assert.False(response.IsCompleted);

        web.Lifetime.StopApplication();

        await response.WaitAsync(Eventually.Patience);
    }

    [Fact]
    public async Task A_slow_reader_is_told_of_its_gap_and_one_that_loses_its_right_is_refused()
    {
        var filter = new Door();
        await using ServiceProvider services = new ServiceCollection().AddSingleton<IEntityReadFilter>(filter).BuildServiceProvider();
        EntityRef story = EntityClient.Remote(await (await stories.OfAsync(Host.SeveralLoops)).ConnectAsync(), services).Get("story", _id);
        IAsyncEnumerator<CallProgress<string>> slow = Follow(story);
        Telling telling = await stories.BeginAsync(story);
        telling.Call.Report("a");
        await ExpectAsync(slow, "Reset", "a");

        Array.ForEach([.. Enumerable.Repeat(new string('x', 60_000), 40), "z"], telling.Call.Report);
        await story.FollowProgressAsync<string>().FirstAsync(news => news.Pieces is [.., "z"]).AsTask().WaitAsync(Eventually.Patience);
        await ExpectAsync(slow, "Gap");

        filter.IsOpen = false;
        await Assert.ThrowsAsync<RefusedException>(async () => await slow.MoveNextAsync());
        await using WebApplication web = await LoopbackService.StartAsync(app => app.MapGet("/", () => story.ProgressAsEvents()));
        using HttpClient http = ClientOf(web);
        using HttpResponseMessage refused = await http.GetAsync("");
        Assert.Equal(HttpStatusCode.Conflict, refused.StatusCode);
        telling.End.SetResult();
    }

    [Fact]
    public async Task A_browser_tells_calls_apart_and_goes_on_through_another_node()
    {
        HostCluster cluster = await stories.OfAsync(Host.Akka);
        await using WebApplication web = await ServeAsync(cluster);
        using HttpClient http = ClientOf(web);
        IAsyncEnumerator<SseItem<string>> events = await OpenAsync("1");
        Telling left = await stories.BeginAsync(StoryAt(cluster, 1), name: "left");
        Telling right = await stories.BeginAsync(StoryAt(cluster, 1), name: "right");
        left.Call.Report(" я<\n");
        await ExpectEventsAsync(("ready", "{}"), ("reset", "\"name\":\"left\""), ("message", """[" я<\n"]"""));
        right.Call.Report("\ud83d");
        await ExpectEventsAsync(("reset", "right"), ("message", """["\ud83d"]"""));
        await ExpectAsync(StoryAt(cluster, 3).FollowProgressAsync<string>(name: "right").GetAsyncEnumerator(), "Reset", "\ud83d");

        left.Call.Report(new { Percent = 50 });
        left.End.SetResult();
        http.DefaultRequestHeaders.Add("Last-Event-ID", events.Current.EventId);
        events = await OpenAsync("2");
        await ExpectEventsAsync(("ready", "{}"), ("call", "left"), ("message", """[{"percent":50}]"""), ("end", "left"));

        http.DefaultRequestHeaders.Add("Last-Event-ID", "nonsense");
        Assert.Equal(HttpStatusCode.BadRequest, (await Assert.ThrowsAsync<HttpRequestException>(() => OpenAsync("3"))).StatusCode);
        web.Lifetime.StopApplication();
        Assert.False(await events.MoveNextAsync().AsTask().WaitAsync(Eventually.Patience));
        right.End.SetResult();

        async Task<IAsyncEnumerator<SseItem<string>>> OpenAsync(string node) =>
            SseParser.Create(await http.GetStreamAsync(node)).EnumerateAsync().GetAsyncEnumerator();

        async Task ExpectEventsAsync(params (string Name, string Data)[] expected)
        {
            foreach ((string name, string data) in expected)
            {
                Assert.True(await events.MoveNextAsync().AsTask().WaitAsync(Eventually.Patience));
                Assert.Equal(name, events.Current.EventType);
                Assert.Contains(data, events.Current.Data, StringComparison.Ordinal);
            }
        }
    }

    [Fact]
    public async Task Tokens_cost_little_more_than_their_own_bytes_and_no_log_entries()
    {
        const int Batches = 30;
        const int TokensEach = 250;
        HostCluster cluster = await stories.OfAsync(Host.SeveralLoops);
        await using WebApplication web = await ServeAsync(cluster);
        using HttpClient http = ClientOf(web);
        using var lines = new StreamReader(await http.GetStreamAsync("2"));
        Telling telling = await stories.BeginAsync(StoryAt(cluster, 1));
        GroupId group = await GroupOfAsync(StoryAt(cluster, 1));
        ulong before = await AppliedAsync();
        int bytes = 0;

        for (int batch = 0; batch < Batches; batch++)
        {
            Array.ForEach([.. Enumerable.Repeat(" tok", TokensEach)], telling.Call.Report);
            for (int missing = TokensEach; missing > 0;)
            {
                string line = (await lines.ReadLineAsync().WaitAsync(Eventually.Patience))!;
                bytes += line.Length + 1;
                missing -= line.StartsWith("data: [", StringComparison.Ordinal) ? JsonSerializer.Deserialize<string[]>(line[6..])!.Length : 0;
            }
        }

        // The shard may still be settling the calls of other tests.
        ulong entries = await AppliedAsync() - before;
        output.WriteLine($"30,000 bytes of tokens took {bytes} bytes of events and {entries} log entries.");
        Assert.InRange(bytes, 30_000, 60_000);
        Assert.InRange((int)entries, 0, Batches / 2);
        telling.End.SetResult();

        async Task<ulong> AppliedAsync() => (await Task.WhenAll(Enumerable.Range(1, 3).Select(cluster.StatusAsync)))
            .Max(node => node.Groups.Single(each => each.Group == group).Replicas[0].Applied.Value);
    }

    private static IAsyncEnumerator<CallProgress<string>> Follow(EntityRef story) => story.FollowProgressAsync<string>().GetAsyncEnumerator();

    private static HttpClient ClientOf(WebApplication web) =>
        new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri(web.Urls.Single()) };

    private static async Task<GroupId> GroupOfAsync(EntityRef story) =>
        (await story.Client.Caller.MapAsync(Eventually.Patience, CancellationToken.None)).Find(System.Text.Encoding.UTF8.GetBytes($"{story}")).Group;

    /// <summary>Takes pieces, and the names of the other kinds.</summary>
    private static async Task ExpectAsync(IAsyncEnumerator<CallProgress<string>> reader, params string[] expected)
    {
        List<string> got = [];
        while (got.Count < expected.Length && await reader.MoveNextAsync().AsTask().WaitAsync(Eventually.Patience))
        {
            got.AddRange(reader.Current.Pieces.DefaultIfEmpty($"{reader.Current.Kind}"));
        }

        Assert.Equal(expected, got);
    }

    private EntityRef StoryAt(HostCluster cluster, int node) => cluster.EntitiesOf(node).Get<Story>(_id);

    private Task<WebApplication> ServeAsync(HostCluster cluster) =>
        LoopbackService.StartAsync(app => app.MapGet("/{node}", (int node) => StoryAt(cluster, node).ProgressAsEvents()));

    private sealed class Door : IEntityReadFilter
    {
        public bool IsOpen { get; set; } = true;

        public ValueTask<bool> AllowsAsync(EntityRead read, CancellationToken cancellation) => ValueTask.FromResult(IsOpen);
    }
}
