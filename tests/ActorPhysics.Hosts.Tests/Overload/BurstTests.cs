using ActorPhysics.Entities;
using ActorPhysics.Hosts.Tests.Entities;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Overload;

[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class BurstTests
{
    [Theory]
    [BothHosts]
    public async Task Ten_thousand_direct_calls_at_once_all_get_their_replies(Host host)
    {
        await using HostCluster cluster = EntityCluster.New(host, nodes: 1);
        await cluster.StartAsync();
        EntityClient entities = cluster.EntitiesOf(1).WithTimeout(Eventually.Patience);

        long[] replies = await Task.WhenAll(Enumerable.Range(1, 10_000).Select(i => entities.Get<Wallet>($"w{i}").AskAsync(new Add(i))));

        Assert.Equal(Enumerable.Range(1, 10_000).Select(i => (long)i), replies);
    }
}
