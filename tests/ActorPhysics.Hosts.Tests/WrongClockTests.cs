using ActorPhysics.Client;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Entities;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Hosts.Tests.Entities;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;
using static ActorPhysics.Hosts.Tests.HostCluster;

namespace ActorPhysics.Hosts.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class WrongClockTests
{
    private static readonly TimeSpan Year = TimeSpan.FromDays(365);

    private readonly SettableClock[] _clocks = [new(), new(), new()];

    [Theory]
    [BothHosts]
    public async Task Wrong_clocks_are_named_and_do_no_harm(Host host)
    {
        await using HostCluster cluster = new(host)
        {
            Machines = (_, machines) => machines.AddEntity<Wallet>("wallet"),
            Clocks = node => _clocks[node - 1],
        };
        await cluster.StartAsync();

        await ListHasAcknowledgedWritesOnASlowNodeAsync(cluster);
        await OneClockExpiresNothingAsync(cluster);
        await TransactionsRecoverFromAWrongMajorityAsync(cluster);
    }

    [Fact]
    public async Task A_transaction_of_a_client_that_lives_in_the_past_expires_nothing_early()
    {
        await using HostCluster cluster = new(Host.Standalone, nodes: 1) { Machines = (_, machines) => machines.AddEntity<Wallet>("wallet") };
        await cluster.StartAsync();
        _clocks[0].Error = -Year;
        var options = new ClientOptions { Nodes = [cluster.AddressOf(1)], Clock = _clocks[0], ConnectTimeout = SteadyLeader.ConnectTimeout };
        await using ActorPhysicsClient client = await ActorPhysicsClient.ConnectAsync(options);
        EntityClient entities = new EntityClient(client, machines => machines.AddEntity<Wallet>("wallet")).WithTimeout(TimeSpan.FromMinutes(2));
        await cluster.UntilEntitiesAreCurrentAsync();

        await entities.TransactAsync(async transaction =>
        {
            await transaction.Get<Wallet>("long").AskAsync(new Expire(AfterMs: 3_600_000));
            await transaction.Get<Wallet>("short").AskAsync(new Expire(AfterMs: 1000));
        });

        await UntilAsync(async () => await entities.States<WalletState>().GetAsync("short") is null);
        Assert.NotNull(await entities.States<WalletState>().GetAsync("long"));
    }

    [Theory]
    [BothHosts]
    public async Task A_node_that_restarts_with_a_wrong_clock_expires_nothing_in_its_single_copies(Host host)
    {
        await using HostCluster cluster = new(host, nodes: 2, "groups = [ { id = 2, name = config, machine = config, members = [1] } ]")
        {
            Machines = (_, machines) => machines.AddEntity<Wallet>("wallet"),
            Clocks = node => _clocks[node - 1],
            Overrides = node => node == 2 ? "actorphysics.node.takes-replicas = off" : "",
        };
        await cluster.StartAsync();
        await cluster.EntitiesOf(1).Get<Wallet>("long").AskAsync(new Expire(AfterMs: 3_600_000));
        await cluster.KillAsync(1);

        _clocks[0].Error = Year;
        await cluster.StartAsync(1);

        EntityClient entities = cluster.EntitiesOf(1);
        await entities.Get<Wallet>("short").AskAsync(new Expire(AfterMs: 1000));
        await UntilAsync(async () => await entities.States<WalletState>().GetAsync("short") is null);
        Assert.NotNull(await entities.States<WalletState>().GetAsync("long"));
        await UntilClockIsAsync(cluster, node: 1, isNamed: true);
    }

    private static IEnumerable<string> Ids(string prefix) => Enumerable.Range(0, 8).Select(number => $"{prefix}{number}");

    private static async Task<int> CountLeadersAsync(HostCluster cluster, int node) => (await cluster.StatusAsync(node)).Groups
        .Count(group => group.Replicas.Any(replica => replica is { IsLocal: true, Role: ReplicaRole.Leader }));

    private static Task UntilClockIsAsync(HostCluster cluster, int node, bool isNamed) => UntilAsync(async () =>
        Health.OfNode(await cluster.StatusAsync(node)).Problems.Any(problem => problem.Kind == ProblemKind.WrongClock) == isNamed);

    private async Task ListHasAcknowledgedWritesOnASlowNodeAsync(HostCluster cluster)
    {
        EntityClient entities = cluster.EntitiesOf(1);
        await entities.Get<Wallet>("l0").AskAsync(new Add(0));
        await entities.States<WalletState>().ListAsync("l", asOfOneMoment: true);
        _clocks[0].Error = TimeSpan.FromSeconds(-1);
        await Task.WhenAll(Ids("l").Select(id => entities.Get<Wallet>(id).AskAsync(new Add(1))));

        EntityPage<WalletState> page = await entities.States<WalletState>().ListAsync("l", asOfOneMoment: true);

        Assert.Equal(8, page.Items.Values.Sum(wallet => wallet.Cents));
        _clocks[0].Error = TimeSpan.Zero;
    }

    private async Task OneClockExpiresNothingAsync(HostCluster cluster)
    {
        int[] leaders = await Task.WhenAll(Enumerable.Range(1, 3).Select(node => CountLeadersAsync(cluster, node)));
        int wrong = Array.IndexOf(leaders, leaders.Max()) + 1;
        EntityClient entities = cluster.EntitiesOf(wrong);
        await Task.WhenAll(Ids("l").Select(id => entities.Get<Wallet>(id).AskAsync(new Expire(AfterMs: 3_600_000))));

        _clocks[wrong - 1].Error = Year;
        await Task.WhenAll(Ids("l").Select(id => entities.Get<Wallet>(id).AskAsync(new Add(1))));
        await UntilClockIsAsync(cluster, wrong, isNamed: true);
        await UntilAsync(async () => await CountLeadersAsync(cluster, wrong) == 0);

        Assert.Contains("Wrong clock", (await cluster.RunAsync("diagnose")).Output, StringComparison.Ordinal);
        Assert.Equal(16, (await entities.States<WalletState>().ListAsync("l", asOfOneMoment: true)).Items.Values.Sum(wallet => wallet.Cents));
        _clocks[wrong - 1].Error = TimeSpan.Zero;
        await UntilClockIsAsync(cluster, wrong, isNamed: false);
    }

    private async Task TransactionsRecoverFromAWrongMajorityAsync(HostCluster cluster)
    {
        // This client's own clock stays right, so it learns the wrong time from the group.
        ActorPhysicsClient client = await cluster.ConnectAsync();
        DateTimeOffset between = DateTimeOffset.UtcNow + (Year / 2);
        Array.ForEach(_clocks, clock => clock.Error = Year);
        await UntilAsync(async () => await CommitAsync() > between);

        Array.ForEach(_clocks, clock => clock.Error = TimeSpan.Zero);

        await UntilAsync(async () => await CommitAsync() < between);

        async Task<DateTimeOffset?> CommitAsync()
        {
            var add = TransactionStep.Do(new GroupId(1), KvCommands.Add("count", 1));
            TransactionOutcome outcome = await client.Transactions.ExecuteAsync([add]);
            return outcome.IsCommitted ? DateTimeOffset.FromUnixTimeMilliseconds((long)outcome.Time.UnixMilliseconds) : null;
        }
    }
}
