using System.Collections.Concurrent;
using ActorPhysics.Client;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Server;
using ActorPhysics.Entities.Server.Attempts;
using ActorPhysics.Hosts.Tests.Entities.Shop;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities.Calls;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class LongCallTests : IAsyncLifetime
{
    private static readonly string[] Ids = [.. Enumerable.Range(0, 24).Select(each => $"video{each}")];

    private readonly ConcurrentQueue<(int Node, CallAttempt Call)> _runs = [];
    private readonly TaskCompletionSource _finish = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private HostCluster _cluster = null!;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        _finish.TrySetResult();
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task A_function_hears_of_a_cancellation_and_leaves_a_checkpoint_whether_it_is_logged_or_not()
    {
        await StartAsync(Host.Standalone, nodes: 1);
        foreach (string destination in (string[])["logged", "plain", "once"])
        {
            await BeginAsync(destination, destination);
            await _cluster.EntitiesOf(1).Get<Video>(destination).AskAsync(new Abandon());
            Assert.Equal("cancelled", await ResultAsync(destination));

            await _cluster.EntitiesOf(1).Get<Video>($"{destination}/2").AskAsync(new Publish(destination, "resumes"));
            const string Exhausted = "in doubt: busy (Attempt 1 was the last that MaxAttempts allows.)";
            Assert.Equal(destination == "once" ? Exhausted : "2 video render job", await ResultAsync($"{destination}/2"));
        }
    }

    [Theory]
    [BothHosts]
    [InlineData(Host.SeveralLoops)]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task Moved_leaders_a_split_and_a_merge_repeat_no_call(Host host)
    {
        await StartAsync(host, nodes: 3);
        await LeadAsync(1);
        await BeginAsync("logged", Ids);

        await _cluster.SucceedsAsync("split", "entities", "1");
        await _cluster.SucceedsAsync("merge", "entities", "3");
        await LeadAsync(2);
        await _cluster.EntitiesOf(1).Get<Video>(Ids[0]).AskAsync(new Abandon());
        Assert.Equal("cancelled", await ResultAsync(Ids[0]));
        _finish.SetResult();

        Assert.All(await Task.WhenAll(Ids[1..].Select(ResultAsync)), result => Assert.Equal("done", result));
        Assert.Equal(Ids.Length, _runs.Count);
    }

    [Theory]
    [BothHosts]
    [InlineData(Host.SeveralLoops)]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task A_limit_holds_through_moved_leaders_a_split_and_a_merge(Host host)
    {
        await StartAsync(host, nodes: 3, "policies = [{ name = logged, max-running-per-key = 2 }]");
        await BeginAsync("logged", Ids[..2]);
        await Task.WhenAll(Ids[2..].Select(id => _cluster.EntitiesOf(1).Get<Video>(id).AskAsync(new Publish("logged", "waits"))));

        await _cluster.SucceedsAsync("split", "entities", "1");
        await _cluster.SucceedsAsync("merge", "entities", "3");
        await LeadAsync(2);
        Assert.Equal(2, _runs.Count);

        await _cluster.EntitiesOf(1).Get<Video>(Ids[0]).AskAsync(new Abandon());
        await HostCluster.UntilAsync(() => Task.FromResult(_runs.Count > 2));
        await LeadAsync(3);
        Assert.Equal(3, _runs.Count);

        _finish.SetResult();
        Assert.All(await Task.WhenAll(Ids[1..].Select(ResultAsync)), result => Assert.Equal("done", result));
        Assert.Equal(Ids.Length, _runs.Count);
    }

    [Theory]
    [InlineData(Host.Standalone, 1, "plain")]
    [InlineData(Host.Standalone, 3, "logged")]
    [InlineData(Host.Akka, 3, "logged")]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task Nodes_that_stop_together_store_the_results_of_running_calls(Host host, int nodes, string destination)
    {
        await StartAsync(host, nodes, "drain-timeout = 2 m");
        await LeadAsync(1);
        await BeginAsync(destination, Ids);
        List<Task> stops = [];
        foreach (int node in Enumerable.Range(1, nodes))
        {
            CallDrain drain = await _cluster.OnCoreAsync(node, core => ((EntityRuntime)core.Entities!).Drain);
            stops.Add(_cluster.StopAsync(node));
            await HostCluster.UntilAsync(() => Task.FromResult(drain.HasBegun));
        }

        _finish.SetResult();
        await Task.WhenAll(stops);
        await Task.WhenAll(Enumerable.Range(1, nodes).Select(_cluster.StartAsync));

        Assert.All(await Task.WhenAll(Ids.Select(ResultAsync)), result => Assert.Equal("done", result));
        Assert.Equal(Ids.Length, _runs.Count);
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task New_calls_begin_on_other_nodes_while_a_drained_node_waits_for_its_other_services()
    {
        await StartAsync(Host.Standalone, nodes: 3);
        await LeadAsync(1);

        await await _cluster.OnCoreAsync(1, core => core.DrainCallsAsync());
        await BeginAsync("once", Ids);

        Assert.DoesNotContain(_runs, run => run.Node == 1);
    }

    [Theory]
    [InlineData("waits")]
    [InlineData("ignores its token")]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task A_stop_that_can_wait_no_longer_reports_the_attempt(string script)
    {
        await StartAsync(Host.Standalone, nodes: 1);
        await _cluster.EntitiesOf(1).Get<Video>("a").AskAsync(new Publish("once", script));
        await HostCluster.UntilAsync(() => Task.FromResult(!_runs.IsEmpty));

        await await _cluster.OnCoreAsync(1, core => core.DrainCallsAsync());

        Assert.Matches("^in doubt.*effects.drain-timeout", await ResultAsync("a"));
        if (script != "waits")
        {
            _finish.SetResult();
            await HostCluster.UntilAsync(() =>
                Task.FromResult(_cluster.Transcript.Any(line => line.Contains("its result is dropped", StringComparison.Ordinal))));
        }
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task A_sole_attempt_is_in_doubt_as_soon_as_its_killed_node_is_back()
    {
        await StartAsync(Host.Standalone, nodes: 3);
        await LeadAsync(3);
        await BeginAsync("once", "a");
        int runner = _runs.Single().Node;
        await LeadAsync(1);

        await _cluster.KillAsync(runner);
        await _cluster.StartAsync(runner);

        Assert.Matches("^in doubt.*has started again", await ResultAsync("a"));
        Assert.Single(_runs);
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task An_attempt_cancels_itself_when_its_node_is_cut_off()
    {
        await StartAsync(Host.Standalone, nodes: 3, "max-silence = 3 s");
        await BeginAsync("once", "a");
        (int runner, CallAttempt call) = _runs.Single();

        await Task.WhenAll(Enumerable.Range(1, 3).Where(node => node != runner).Select(_cluster.KillAsync));

        await HostCluster.UntilAsync(() => Task.FromResult(call.Cancellation.IsCancellationRequested));
    }

    private async Task StartAsync(Host host, int nodes, string effects = "")
    {
        _cluster = new HostCluster(host, nodes, $"effects {{ timeout = 1 h, max-silence = 1 h }}\neffects {{ {effects} }}")
        {
            Machines = (_, machines) => machines.AddEntity<Video>("video"),
            Effects = AddDestinations,
        };
        await _cluster.StartAsync();
        await _cluster.UntilEntitiesAreCurrentAsync();
    }

    private void AddDestinations(int node, EffectDeliverers effects)
    {
        effects.SetPolicy("plain", new DestinationPolicy { LogsAttempts = false }).SetPolicy("once", new DestinationPolicy { MaxAttempts = 1 });
        foreach (string destination in (string[])["logged", "plain", "once"])
        {
            effects.AddService<Render, string>(destination, (render, call) => RenderAsync(node, render.Script, call));
        }
    }

    private async Task<string> RenderAsync(int node, string script, CallAttempt call)
    {
        _runs.Enqueue((node, call));
        if (script != "resumes")
        {
            await _finish.Task.WaitAsync(script == "waits" ? call.Cancellation : CancellationToken.None);
            return "done";
        }

        if (call.ReadCheckpoint<string>() is { } job)
        {
            return $"{call.Number} {call.EntityType} {call.Name} {job}";
        }

        await call.SaveCheckpointAsync("job");
        throw new RetryLaterException(TimeSpan.Zero, "busy");
    }

    private async Task BeginAsync(string destination, params string[] ids)
    {
        await Task.WhenAll(ids.Select(id => _cluster.EntitiesOf(1).Get<Video>(id).AskAsync(new Publish(destination, "waits"))));
        await HostCluster.UntilAsync(() => Task.FromResult(!ids.Except(_runs.Select(run => run.Call.EntityId), StringComparer.Ordinal).Any()));
    }

    private async Task LeadAsync(ulong node)
    {
        ActorPhysicsClient client = await _cluster.ConnectAsync();
        foreach (Shard shard in (await new SpaceClient(client, "entities").MapAsync()).Shards)
        {
            await HostCluster.UntilLeadsAsync(client, shard.Group, new NodeId(node));
        }
    }

    private async Task<string> ResultAsync(string id) =>
        (await _cluster.EntitiesOf(1).States<VideoState>().WaitUntilAsync(id, video => video.Result != "").WaitAsync(Customers.Patience)).Result;

    public sealed record Publish(string Destination, string Script);

    public sealed record Abandon;

    public sealed record Render(string Script) : IRequest<string>;

    public sealed class VideoState
    {
        public string Result { get; set; } = "";
    }

    public sealed class Video : Entity<VideoState>
    {
        public void Handle(Publish publish) => Call(publish.Destination, new Render(publish.Script), new CallOptions { Name = "render" });

        public void Handle(Abandon abandon) => CancelCall("render");

        public void Handle(Answer<Render, string> answer) => State.Result += answer switch
        {
            { IsCancelled: true } => "cancelled",
            { IsInDoubt: true } => $"in doubt: {answer.Failure}",
            _ => answer.Reply ?? "refused",
        };
    }
}
