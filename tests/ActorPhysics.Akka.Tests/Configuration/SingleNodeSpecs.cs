using ActorPhysics.Akka.Clustering;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Leases;
using ActorPhysics.Akka.Plugins;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Cluster;
using Akka.Coordination;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Streams;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using static ActorPhysics.Akka.Tests.Configuration.HostedNodes;
using static ActorPhysics.Nodes.Configuration.Hocon.HoconTree;

namespace ActorPhysics.Akka.Tests.Configuration;

/// <summary>Leases and the persistence plugins in an Akka cluster of several members.</summary>
public sealed class SingleNodeSpecs : IAsyncLifetime
{
    private const string Advice = "actorphysics.node.independent";

    private const string Patient = $$"""
        akka { loglevel = OFF, cluster { gossip-interval = 100 ms, leader-actions-interval = 100 ms, failure-detector.acceptable-heartbeat-pause = 1 m } }
        {{ActorPhysicsPersistence.JournalId}} { start-timeout = 90 s, request-timeout = 90 s, recovery-event-timeout = 90 s }
        {{PhysicsLease.ConfigPath}} { heartbeat-timeout = 10 m, heartbeat-interval = 4 m, lease-operation-timeout = 90 s }

        """;

    private static readonly Props CartProps = Props.Create(() => new Cart(null));

    private readonly HostedNodes _nodes = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _nodes.DisposeAsync().AsTask();

    [Fact]
    public async Task Members_with_a_single_node_each_refuse_leases_and_persistence_from_their_join_until_one_is_left()
    {
        IHost[] hosts = await Task.WhenAll(StartSingleAsync(0), StartSingleAsync(1));
        (ActorSystem first, ActorSystem second) = (SystemOf(hosts[0]), SystemOf(hosts[1]));
        var lost = new TaskCompletionSource<Exception>(TaskCreationOptions.RunContinuationsAsynchronously);
        await JoinAsync(first, first);
        Assert.True(await LeaseOf(first).Acquire(lost.SetResult));
        IActorRef cart = first.ActorOf(CartProps);
        Assert.Equal(1, await cart.Ask<int>("add", Patience));
        var seen = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task live = QueriesOf(first).AllEvents().RunForeach(_ => seen.SetResult(), first.Materializer());
        await seen.Task.WaitAsync(Patience);

        await JoinAsync(second, first);

        AssertAdvice(await Assert.ThrowsAsync<LeaseException>(() => LeaseOf(second).Acquire()));
        AssertAdvice(await RecoveryFailureAsync(second));
        AssertAdvice(await lost.Task.WaitAsync(Patience));
        Assert.False(LeaseOf(first).CheckLease());
        AssertAdvice(await Assert.ThrowsAnyAsync<Exception>(() => live.WaitAsync(Patience)));
        AssertAdvice((await cart.Ask<SaveSnapshotFailure>("snapshot", Patience)).Cause);
        AssertAdvice(await Assert.ThrowsAsync<PhysicsConfigurationException>(() => cart.Ask<int>("add", Patience)));
        Assert.Equal((HealthStatus.Unhealthy, HealthStatus.Healthy), (await HealthAsync(hosts[0], "ready"), await HealthAsync(hosts[0], "live")));
        Assert.Equal(HealthLevel.Unhealthy, Health.OfNode(await first.GetActorPhysics().GetStatusAsync()).Level);
        Assert.Equal(PersistenceHealthStatus.Unhealthy, (await ActorPhysicsPersistence.Get(first).Of(ActorPhysicsPersistence.JournalId).CheckHealthAsync(CancellationToken.None)).Status);

        await Cluster.Get(second).LeaveAsync(CancellationToken.None).WaitAsync(Patience);
        await UntilAsync(() => Cluster.Get(first).State.Members.Count == 1);
        Assert.True(await LeaseOf(first).Acquire());
        Assert.Equal(1, await first.ActorOf(CartProps).Ask<int>("get", Patience));
    }

    [Fact]
    public async Task One_single_node_among_other_members_works_until_another_member_starts_one()
    {
        IHost[] hosts = await Task.WhenAll(
            StartSingleAsync(0), _nodes.StartAsync(_ => { }, $"{Patient}{Remoting(1)}actorphysics.journal.connection-string = {Quote(_nodes.DatabaseOf(1))}"));
        (ActorSystem owner, ActorSystem other) = (SystemOf(hosts[0]), SystemOf(hosts[1]));
        await JoinAsync(other, other);
        await JoinAsync(owner, other);

        var lost = new TaskCompletionSource<Exception>(TaskCreationOptions.RunContinuationsAsynchronously);
        Assert.True(await LeaseOf(owner).Acquire(lost.SetResult));
        Assert.Equal(1, await owner.ActorOf(CartProps).Ask<int>("add", Patience));
        await UntilAsync(async () => await HealthAsync(hosts[0], "ready") == HealthStatus.Healthy);

        await other.GetActorPhysics().Started.WaitAsync(Patience);
        AssertAdvice(await lost.Task.WaitAsync(Patience));
        Assert.Null(other.GetActorPhysics().SingleNode!.Conflict);
    }

    [Fact]
    public async Task A_member_that_is_said_to_be_independent_goes_on_and_one_that_is_not_fails()
    {
        IHost[] hosts = await Task.WhenAll(StartSingleAsync(0, isIndependent: true), StartSingleAsync(1));
        (ActorSystem independent, ActorSystem other) = (SystemOf(hosts[0]), SystemOf(hosts[1]));
        await JoinAsync(independent, independent);
        await JoinAsync(other, independent);

        AssertAdvice(await Assert.ThrowsAsync<LeaseException>(() => LeaseOf(other).Acquire()));
        Assert.True(await LeaseOf(independent).Acquire());
        Assert.Equal(1, await independent.ActorOf(CartProps).Ask<int>("add", Patience));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task A_single_node_fails_beside_a_cluster_of_nodes_unless_that_has_grown_from_one(int founders, bool fails)
    {
        var options = new ActorPhysicsOptions { NodeId = 2, Nodes = [_nodes.Addresses[fails ? 2 : 0], _nodes.Addresses[1]], Founders = founders };
        IHost[] hosts = await Task.WhenAll(StartSingleAsync(0), _nodes.StartAsync(options.AddLeases(), Patient + Remoting(1)));
        (ActorSystem single, ActorSystem other) = (SystemOf(hosts[0]), SystemOf(hosts[1]));
        await JoinAsync(other, other);
        await JoinAsync(single, other);

        Assert.Equal(fails, await Record.ExceptionAsync(() => LeaseOf(single).Acquire()) is LeaseException);
        Assert.Null(other.GetActorPhysics().SingleNode?.Conflict);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_node_and_the_plugins_are_added_in_either_order_and_share_one_journal(bool hasLeases)
    {
        IHost[] hosts = await Task.WhenAll(
            _nodes.StartAsync(akka => akka.WithActorPhysics(Node(1)).WithActorPhysicsPersistence(), Patient),
            _nodes.StartAsync(akka => akka.WithActorPhysicsPersistence().WithActorPhysics(Node(2)), Patient));
        (ActorSystem first, ActorSystem second) = (SystemOf(hosts[0]), SystemOf(hosts[1]));

        Assert.Equal(1, await first.ActorOf(CartProps).Ask<int>("add", Patience));
        Assert.Equal(1, await second.ActorOf(CartProps).Ask<int>("get", Patience));
        Assert.Equal(Cluster.Get(first).SelfRoles.Order(StringComparer.Ordinal), Cluster.Get(second).SelfRoles.Order(StringComparer.Ordinal), StringComparer.Ordinal);
        await UntilAsync(async () => Cluster.Get(second).State.Members.Count == 2 && await HealthAsync(hosts[1], "ready") == HealthStatus.Healthy);
        if (hasLeases)
        {
            Assert.Equal((true, false), (await LeaseOf(first).Acquire(), await LeaseOf(second).Acquire()));
        }

        ActorPhysicsOptions Node(int id)
        {
            var options = new ActorPhysicsOptions { NodeId = id, Nodes = _nodes.Addresses[..2], ConnectionString = _nodes.DatabaseOf(id) };
            return hasLeases ? options.AddLeases() : options;
        }
    }

    [Fact]
    public void Only_the_default_node_of_the_plugins_is_replaced_and_it_leaves_no_role_behind()
    {
        static AkkaConfigurationBuilder Builder() => new(new Microsoft.Extensions.DependencyInjection.ServiceCollection(), "order");

        AkkaConfigurationBuilder client = Builder().WithActorPhysicsPersistence().WithActorPhysics(physics => physics.TakesReplicas = false);

        Assert.Equal([ReplicaAwareDowning.ProviderRole], client.Configuration.Value.GetStringList("akka.cluster.roles"), StringComparer.Ordinal);
        Assert.Throws<PhysicsConfigurationException>(() => client.WithActorPhysics());
        Assert.Throws<PhysicsConfigurationException>(() => Builder().WithActorPhysicsPersistence(persistence => persistence.Node = new()).WithActorPhysics());
    }

    private static void AssertAdvice(Exception failure) => Assert.Contains(Advice, failure.Message, StringComparison.Ordinal);

    private static Lease LeaseOf(ActorSystem system) => LeaseProvider.Get(system).GetLease("report", PhysicsLease.ConfigPath, $"{Cluster.Get(system).SelfAddress}");

    private static ActorPhysicsReadJournal QueriesOf(ActorSystem system) => system.ReadJournalFor<ActorPhysicsReadJournal>(ActorPhysicsReadJournal.Identifier);

    private static Task<Exception> RecoveryFailureAsync(ActorSystem system)
    {
        var failed = new TaskCompletionSource<Exception>(TaskCreationOptions.RunContinuationsAsynchronously);
        system.ActorOf(Props.Create(() => new Cart(failed)));
        return failed.Task.WaitAsync(Patience);
    }

    private static async Task JoinAsync(ActorSystem system, ActorSystem seed)
    {
        await Cluster.Get(system).JoinAsync(Cluster.Get(seed).SelfAddress, CancellationToken.None).WaitAsync(Patience);
        await UntilAsync(() => Cluster.Get(system).State.Members.Any(member => member.Address == Cluster.Get(seed).SelfAddress));
    }

    private string Remoting(int member) => $"akka.actor.provider = cluster\nakka.remote.dot-netty.tcp {{ hostname = 127.0.0.1, port = {_nodes.Addresses[member].Split(':')[1]} }}\n";

    private Task<IHost> StartSingleAsync(int member, bool? isIndependent = null) => _nodes.StartAsync(
        akka => akka.WithActorPhysics(new ActorPhysicsOptions { ConnectionString = _nodes.DatabaseOf(member), IsIndependent = isIndependent }.AddLeases()).WithActorPhysicsPersistence(),
        Patient + Remoting(member));

    /// <summary>Answers with its number of items, or with why it failed.</summary>
    private sealed class Cart : ReceivePersistentActor
    {
        private readonly TaskCompletionSource<Exception>? _failedRecovery;
        private IActorRef _asker = ActorRefs.Nobody;
        private int _items;

        public Cart(TaskCompletionSource<Exception>? failedRecovery)
        {
            _failedRecovery = failedRecovery;
            Recover<string>(_ => _items++);
            Command<string>(verb => verb == "add", verb => Persist(verb, _ => Sender.Tell(++_items)));
            Command<string>(verb => verb == "get", _ => Sender.Tell(_items));
            Command<string>(_ =>
            {
                _asker = Sender;
                SaveSnapshot("state");
            });
            CommandAny(outcome => _asker.Tell(outcome));
        }

        public override string PersistenceId => "cart";

        protected override void OnRecoveryFailure(Exception reason, object? message = null) => _failedRecovery?.SetResult(reason);

        protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => Sender.Tell(new Status.Failure(cause));
    }
}
