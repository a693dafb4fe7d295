using ActorPhysics.Akka;
using ActorPhysics.Client;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using Akka.Actor;

namespace ActorPhysics.Hosts.Tests.Entities.Actors;

/// <summary>The messages that an entity's actor has taken, while nodes stop or fail.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ActorFaultTests
{
    private const int Messages = 3000;

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task An_orderly_stop_of_all_nodes_stores_the_told_messages_in_few_commits(int nodes)
    {
        // This is the default. The clusters of these tests have no drain, so their nodes would not wait for each other.
        await using HostCluster cluster = await new HostCluster(Host.Akka, nodes, "effects.drain-timeout = 20 s")
        {
            Machines = (_, machines) => machines.AddEntity<Wallet>("wallet"),
        }.StartAsync();
        IActorRef wallet = WalletOn(cluster, node: 1);
        await wallet.Ask<long>(new Add(0), Eventually.Patience);
        ulong entries = await EntriesAsync(cluster);

        for (int count = 0; count < Messages; count++)
        {
            wallet.Tell(new Add(1));
        }

        await Task.WhenAll(Enumerable.Range(1, nodes).Select(cluster.StopAsync));
        await Task.WhenAll(Enumerable.Range(1, nodes).Select(cluster.StartAsync));

        Assert.Equal(Messages, await cluster.EntitiesOf(1).Get<Wallet>("a").AskAsync(new Add(0)));
        Assert.InRange(await EntriesAsync(cluster) - entries, 1UL, (ulong)Messages / 3);
    }

    [Fact]
    public async Task The_other_nodes_keep_the_quorum_for_told_messages_if_their_stop_begins_first()
    {
        // The clusters of these tests have no drain, unlike those of users.
        await using HostCluster cluster = await new HostCluster(Host.Akka, 3, "effects.drain-timeout = 2 m")
        {
            Machines = (_, machines) => machines.AddEntity<Wallet>("wallet"),
        }.StartAsync();
        IActorRef wallet = WalletOn(cluster, node: 1);
        await wallet.Ask<long>(new Add(0), Eventually.Patience);
        for (int count = 0; count < 10 * Messages; count++)
        {
            wallet.Tell(new Add(1));
        }

        await Task.WhenAll(cluster.StopAsync(2), cluster.StopAsync(3));
        await cluster.StopAsync(1);
        await Task.WhenAll(Enumerable.Range(1, 3).Select(cluster.StartAsync));

        Assert.Equal(10 * Messages, await cluster.EntitiesOf(1).Get<Wallet>("a").AskAsync(new Add(0)));
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task Writes_reads_and_refusals_keep_their_order_while_the_other_nodes_are_killed_in_turn()
    {
        await using HostCluster cluster = await EntityCluster.New(Host.Akka).StartAsync();
        IActorRef wallet = WalletOn(cluster, node: 1);
        long cents = await wallet.Ask<long>(new Add(0), Eventually.Patience);
        foreach (int node in new[] { 2, 3, 2 })
        {
            await LeadAllAsync(cluster, node);
            long before = cents;
            List<Task<long>> balances = [];
            for (int count = 0; count < Messages; count++)
            {
                // This is refused unless a later deposit overtakes it.
                wallet.Tell(new Add(-cents - 1), cluster.SystemOf(1).IgnoreRef);
                wallet.Tell(new Add(1));
                cents++;
                balances.Add(wallet.Ask<long>(new Add(0), Eventually.Patience));
            }

            await balances[Messages / 10];
            await cluster.KillAsync(node);

            Assert.Equal(Enumerable.Range(1, Messages).Select(count => before + count), await Task.WhenAll(balances));
            await cluster.StartAsync(node);
        }
    }

    private static IActorRef WalletOn(HostCluster cluster, int node) =>
        cluster.SystemOf(node).ActorOf(cluster.SystemOf(node).GetActorPhysics().EntityProps<Wallet>("a"));

    private static async Task<ulong> EntriesAsync(HostCluster cluster) =>
        (await cluster.StatusAsync(1)).Groups.Aggregate(0UL, (sum, group) => sum + group.Replicas[0].Applied.Value);

    private static async Task LeadAllAsync(HostCluster cluster, int node)
    {
        ActorPhysicsClient client = await cluster.ConnectAsync();
        foreach (Shard shard in (await new SpaceClient(client, "entities").MapAsync()).Shards)
        {
            await HostCluster.UntilLeadsAsync(client, shard.Group, new NodeId((ulong)node));
        }
    }
}
