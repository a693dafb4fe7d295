using System.Text.Json.Serialization;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Effects;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using static ActorPhysics.Akka.Tests.Configuration.HostedNodes;

namespace ActorPhysics.Akka.Tests.Configuration;

[JsonSerializable(typeof(Add))]
[JsonSerializable(typeof(Total))]
[JsonSerializable(typeof(AskTotal))]
internal sealed partial class CounterJson : JsonSerializerContext;

public sealed class AkkaHostingSpecs
{
    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task One_node_needs_no_settings_and_its_machines_get_services()
    {
        await using var nodes = new HostedNodes();
        ActorPhysicsOptions options = new ActorPhysicsOptions().AddGroup<Counter>("counter").AddSpace<Surcharge>("fees", shards: 2);
        IHost host = await nodes.StartAsync(options, "actorphysics.snapshots.stop-timeout = 0 s");

        Assert.Equal(new Total(5, 1), await AskAsync<Counter>(host, new Add(5)));
        Assert.Equal(new Total(107, 1), await AskAsync<Surcharge>(host, new Add(7)));
        await Assert.ThrowsAsync<ArgumentException>(() => AskAsync<Counter>(host, "neither"));
        await Assert.ThrowsAsync<InvalidOperationException>(() => AskAsync<Surcharge>(host, new AskTotal()));

        await host.StopAsync();
        Assert.Equal(new Total(5, 1), await AskAsync<Counter>(await nodes.StartAsync(options.UseJsonContext<Counter>(CounterJson.Default)), new AskTotal()));
    }

    [Fact]
    public async Task A_deliverer_and_a_policy_among_the_services_are_used_as_in_the_standalone_host()
    {
        var attempts = new TaskCompletionSource<uint>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var nodes = new HostedNodes
        {
            // The first attempt hangs. Only the policy ends it within the test's patience.
            AddServices = services => services
                .AddDestinationPolicy("bank", new DestinationPolicy { Timeout = TimeSpan.FromMilliseconds(200) })
                .AddEffectDeliverer("bank", async (delivery, cancellation) =>
                {
                    if (delivery.Attempt == 1)
                    {
                        await Task.Delay(Timeout.Infinite, cancellation);
                    }

                    attempts.TrySetResult(delivery.Attempt);
                    return DeliveryResult.Delivered;
                }),
        };
        IHost host = await nodes.StartAsync(new ActorPhysicsOptions().AddGroup<Payouts>("payouts"), "actorphysics.effects.timeout = 10 m");

        await host.Services.GetRequiredService<IRequiredActor<Payouts>>().ActorRef.Ask<int>("anna", Patience);
        Assert.InRange(await attempts.Task.WaitAsync(Patience), 2u, 50u);
    }

    [Fact]
    public async Task Three_nodes_need_only_their_addresses_and_are_ready_while_they_have_a_quorum()
    {
        await using var nodes = new HostedNodes();
        IHost[] hosts = await Task.WhenAll(Enumerable.Range(1, 3).Select(id => nodes.StartAsync(new ActorPhysicsOptions { NodeId = id, Nodes = nodes.Addresses[..3] }.AddGroup<Counter>("counter"))));

        await AskAsync<Counter>(hosts[0], new Add(5));
        Assert.Equal(new Total(5, 1), await AskAsync<Counter>(hosts[2], new AskTotal()));
        Assert.False(SystemOf(hosts[0]).Settings.Config.GetBoolean("akka.remote.use-passive-connections"));
        await UntilAsync(() => Cluster.Get(SystemOf(hosts[2])).State.Members.Count == 3);
        await Assert.ThrowsAnyAsync<Exception>(() => nodes.StartAsync(new ActorPhysicsOptions { NodeId = 1, Nodes = nodes.Addresses[..3] }.AddGroup<Counter>("counter")));

        IHost client = await nodes.StartAsync(new ActorPhysicsOptions { NodeId = 4, Nodes = nodes.Addresses, TakesReplicas = false }.AddGroup<Counter>("counter"));
        Task BothAreAsync(HealthStatus status) => Task.WhenAll(new[] { hosts[0], client }.Select(host => UntilAsync(async () => await HealthAsync(host, "ready") == status)));
        await BothAreAsync(HealthStatus.Healthy);
        await Task.WhenAll(hosts[1..].Select(host => SystemOf(host).Terminate()));
        await BothAreAsync(HealthStatus.Unhealthy);
        Assert.Equal(HealthStatus.Healthy, await HealthAsync(hosts[0], "live"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task An_unlisted_node_becomes_ready_and_one_with_replicas_names_the_settings_that_a_space_ignores(bool takesReplicas)
    {
        await using var nodes = new HostedNodes();
        ActorPhysicsOptions Options(int id, int shards) =>
            new ActorPhysicsOptions { NodeId = id, Nodes = nodes.Addresses[..id], Founders = 1, TakesReplicas = id == 1 || takesReplicas }.AddSpace("orders", shards: shards);
        IHost user = await nodes.StartAsync(Options(2, shards: 8));
        using var inbox = Inbox.Create(SystemOf(user));
        SystemOf(user).EventStream.Subscribe(inbox.Receiver, typeof(Warning));

        await nodes.StartAsync(Options(1, shards: 2));

        await UntilAsync(async () => await HealthAsync(user, "ready") == HealthStatus.Healthy);
        if (takesReplicas)
        {
            object warning = inbox.ReceiveWhere(message => $"{message}".Contains("'orders' exists already", StringComparison.Ordinal), Patience);
            Assert.Contains("ignores shards = 8 (it has 2).", $"{warning}", StringComparison.Ordinal);
            object singleCopy = inbox.ReceiveWhere(message => $"{message}".Contains("one copy", StringComparison.Ordinal), Patience);
            Assert.Contains("'orders' keeps one copy of each shard", $"{singleCopy}", StringComparison.Ordinal);
        }
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task The_last_founder_is_removed_from_the_list_and_a_new_node_takes_its_address()
    {
        await using var nodes = new HostedNodes();
        Task<IHost> StartAsync(int id, params string[] addresses) => nodes.StartAsync(new ActorPhysicsOptions { NodeId = id, Nodes = addresses, Founders = 1 }.AddGroup("main"));
        static ActorPhysicsClient ClientOf(IHost host) => SystemOf(host).GetActorPhysics().Client;
        IHost[] old = await Task.WhenAll(StartAsync(1, nodes.Addresses[..2]), StartAsync(2, nodes.Addresses[..2]));
        await new KvClient(ClientOf(old[1]), new GroupId(1)).PutAsync("key", new byte[] { 7 }, timeout: Patience);
        Task<ControlResult> RemoveAsync() => new ControlClient(ClientOf(old[1])).RemoveNodeAsync(new NodeId(1), timeout: TimeSpan.FromSeconds(2));
        await UntilAsync(async () => (await RemoveAsync()).Detail.Contains("holds nothing any more", StringComparison.Ordinal));
        await old[0].StopAsync();
        await UntilAsync(async () => (await RemoveAsync()).IsSo);
        await old[1].StopAsync();

        string[] listed = ["removed", nodes.Addresses[1], nodes.Addresses[0]];
        IHost[] hosts = await Task.WhenAll(StartAsync(2, listed), StartAsync(3, listed));

        await UntilAsync(async () => await HealthAsync(hosts[1], "ready") == HealthStatus.Healthy && Cluster.Get(SystemOf(hosts[1])).State.Members.Count == 2);
        Assert.Equal(7, (await new KvClient(ClientOf(hosts[1]), new GroupId(1)).GetAsync("key", timeout: Patience)).Result.Value!.Value.Span[0]);
        await UntilAsync(async () => (await new ControlClient(ClientOf(hosts[1])).NodesAsync()).Select(each => each.Node.Address).SequenceEqual(listed[1..]));
    }

    [Fact]
    public async Task Discovery_finds_the_founders_and_follows_one_that_moves()
    {
        await using var nodes = new HostedNodes();
        Task<IHost> StartAsync(int id, int address) => nodes.StartAsync(
            new ActorPhysicsOptions
            {
                DiscoveryService = "shop",
                Founders = 3,
                NeedsAllFounders = false,
                NodeId = id,
                Address = nodes.Addresses[address],
            }.AddGroup<Counter>("counter"),
            $"akka.discovery {{ method = config, config.services.shop.endpoints = [\"{nodes.Addresses[0]}\"] }}");

        // A lookup that shows a node alone founds nothing.
        IHost first = await StartAsync(1, address: 0);
        Assert.Equal([1UL, 2UL, 3UL], SystemOf(first).GetActorPhysics().FoundingOf("counter").Members.Select(member => member.Node.Value));
        Assert.Equal(HealthStatus.Unhealthy, await HealthAsync(first, "ready"));

        IHost second = await StartAsync(2, address: 1);
        await AskAsync<Counter>(second, new Add(5));
        await UntilAsync(() => Cluster.Get(SystemOf(second)).State.Members.Count == 2);
        await SystemOf(second).Terminate();

        Assert.Equal(new Total(6, 2), await AskAsync<Counter>(await StartAsync(2, address: 2), new Add(1)));
    }

    [Theory]
    [InlineData("actorphysics.persistence.journal = actorphysics.jornal", "actorphysics.jornal.class is not set")]
    [InlineData("actorphysics.journal.class = Missing", "names no type")]
    [InlineData("actorphysics.journal.provider-name = Sqllite", "did you mean `SQLite`?")]
    [InlineData("actorphysics.snapshot-store.connection-string = x.db", "is not of the form")]
    [InlineData("actorphysics.snapshot-store.connection-string = \"Data Source=no/such/x.db\"", "does not exist")]
    [InlineData("actorphysics.snapshot-store.connection-string = \"Data Source=x;Mode=Memory;Cache=Shared\"", "a database in memory")]
    [InlineData("actorphysics.snapshot-store.connection-string = \"Data Source=file:x?mode=memory&cache=shared\"", "a database in memory")]
    [InlineData("actorphysics.persistence.snapshots = akka.persistence.snapshot-store.inmem", "keeps snapshots in memory")]
    [InlineData("actorphysics.dispatcher.dedicated-thread-pool.thread-count = 4", "thread-count = 1")]
    [InlineData("actorphysics.cluster.discovery = shop", "has no remoting")]
    public async Task Settings_that_cannot_work_in_the_system_fail_the_start(string settings, string cause)
    {
        await using var nodes = new HostedNodes();

        var refusal = await Assert.ThrowsAsync<PhysicsConfigurationException>(() => nodes.StartAsync(new ActorPhysicsOptions(), settings));

        Assert.Contains(cause, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_zone_and_the_growth_are_options_and_only_a_space_without_a_number_grows()
    {
        var options = new ActorPhysicsOptions { Zone = "rack-2", AutoGrow = false };

        var config = TypedOptions.Over(options.AddSpace("open").AddSpace("chosen", replicas: 1), "").GetConfig("actorphysics");

        Assert.Equal("rack-2", config.GetString("node.zone"));
        Assert.False(config.GetBoolean("config.auto-grow", @default: true));
        Assert.Equal([true, false], config.GetValue("spaces").GetArray().Select(space => space.ToConfig().GetBoolean("grows")));
    }

    [Fact]
    public void Options_that_could_found_a_group_twice_or_hide_one_are_refused()
    {
        static void AssertRefused(string cause, ActorPhysicsOptions options, string hocon = "") =>
            Assert.Contains(cause, Assert.Throws<PhysicsConfigurationException>(() => TypedOptions.Over(options.AddGroup("main"), hocon)).Message, StringComparison.Ordinal);

        AssertRefused("NodeId must be set", new() { Nodes = ["127.0.0.1:1", "127.0.0.1:2"] });
        AssertRefused("NodeId must be set", new() { DiscoveryService = "shop", Founders = 3 });
        AssertRefused("Founders must be set", new() { DiscoveryService = "shop", NodeId = 2 });
        AssertRefused("Address must be set", new() { DiscoveryService = "shop", NodeId = 2, Founders = 3 });
        AssertRefused("Nodes has only 1", new() { Nodes = ["127.0.0.1:1"], Founders = 3 });
        AssertRefused("write 'removed' in the place", new() { Nodes = ["127.0.0.1:1", "127.0.0.1:3"], NodeId = 3 });
        AssertRefused("lists as removed", new() { Nodes = ["127.0.0.1:1", "removed"], NodeId = 2 });
        AssertRefused("a restore needs all founders", new() { Nodes = ["127.0.0.1:1", "removed"], NodeId = 1, RestoreFrom = "restored" });
        AssertRefused("both here and in HOCON", new(), "actorphysics.groups = [ { id = 1, members = [1] } ]");
    }

    /// <summary>Adds an injected fee to each amount. It has no state.</summary>
    public sealed class Surcharge(Add fee) : StateMachine<Add, Total, AskTotal, Total>, IPartitioned<Add, AskTotal>
    {
        public override Total Apply(in ApplyContext context, Add command) => new(command.Amount + fee.Amount, 1);

        public override Total Query(AskTotal query) => new(fee.Amount, 0);

        public override IStateCapture Capture() => StateCapture.Json(0);

        public override void Restore(Stream snapshot) => StateCapture.ReadJson<int>(snapshot);

        public SpaceKey? KeyOfCommand(Add command) => SpaceKey.OfText($"{command.Amount}");

        public SpaceKey? KeyOfQuery(AskTotal query) => null;

        public IStateCapture Partition(KeyRange range, ShardingKind kind) => Capture();

        public void Absorb(Stream part) => Restore(part);

        public SpaceKey? MiddleKey(KeyRange range) => null;
    }
}
