using ActorPhysics.Client.Control;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using static ActorPhysics.Hosts.Tests.HostCluster;

namespace ActorPhysics.Hosts.Tests.Entities;

[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class AutomaticSplitTests
{
    private const int Wallets = 64;

    [Theory]
    [BothHosts]
    public async Task The_entities_split_until_a_fifth_node_leads_its_share(Host host)
    {
        await using HostCluster cluster = await EntityCluster.New(host, nodes: 5).StartAsync();
        var control = new ControlClient(await cluster.ConnectAsync());
        int rounds = 0;

        await UntilAsync(async () =>
        {
            await AddToEachAsync(cluster, expectedCents: ++rounds);
            return await ShardsAsync(control) == 8;
        });
        await UntilAsync(async () => (await cluster.StatusAsync(5)).Groups.Any(group => group.LeaderNode.Value == 5));

        await AddToEachAsync(cluster, expectedCents: ++rounds);
    }

    [Theory]
    [BothHosts]
    public async Task The_entities_split_as_their_data_grows_up_to_the_bound(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 1, "config { split-above-bytes = 256 KiB, split-up-to-shards = 8 }")
        {
            Machines = (_, machines) => machines.AddEntity<Wallet>("wallet"),
        }.StartAsync();
        var control = new ControlClient(await cluster.ConnectAsync());
        await AddToEachAsync(cluster, expectedCents: 1);
        int filled = 0;

        // The writer waits for the splits, so that no shard outgrows them.
        await UntilAsync(async () =>
        {
            if ((await cluster.StatusAsync(1)).Groups.Max(group => group.StateBytes) < 400 * 1024)
            {
                await Task.WhenAll(Enumerable.Range(filled, 10).Select(id => FillAsync(cluster, id)));
                filled += 10;
            }

            return await ShardsAsync(control) == 8;
        });

        await AddToEachAsync(cluster, expectedCents: 2);
    }

    private static async Task FillAsync(HostCluster cluster, int id) =>
        await cluster.EntitiesOf(1).Get<Wallet>($"large-{id}").AskAsync(new Scramble(StateBytes: 2_000, Seed: id));

    private static async Task<int?> ShardsAsync(ControlClient control) => (await control.SpacesAsync()).SingleOrDefault()?.Shards;

    private static async Task AddToEachAsync(HostCluster cluster, long expectedCents)
    {
        EntityClient entities = cluster.EntitiesOf(1);
        long[] balances = await Task.WhenAll(
            Enumerable.Range(0, Wallets).Select(async id => await entities.Get<Wallet>($"w{id}").AskAsync(new Add(1))));
        Assert.All(balances, cents => Assert.Equal(expectedCents, cents));
    }
}
