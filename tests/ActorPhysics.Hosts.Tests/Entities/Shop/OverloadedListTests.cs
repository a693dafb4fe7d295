using ActorPhysics.Client;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using static ActorPhysics.Hosts.Tests.Entities.Shop.FanOutTests;

namespace ActorPhysics.Hosts.Tests.Entities.Shop;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class OverloadedListTests
{
    [Theory]
    [BothHosts]
    public async Task Lists_wait_out_an_overload_as_calls_do(Host host)
    {
        await using HostCluster cluster = await Customers.StartAsync(
            host, machines => machines.AddEntity<Mailbox>("mailbox"), settings: "limits.max-pending-requests-per-connection = 16");
        await cluster.UntilEntitiesAreCurrentAsync();
        await using ActorPhysicsClient client = await ActorPhysicsClient.ConnectAsync(
            new ClientOptions { Nodes = [cluster.AddressOf(1)], ConnectTimeout = Customers.Patience, MaxOverloadRetries = 0 });
        EntityClient entities = new EntityClient(client, machines => machines.AddEntity<Mailbox>("mailbox")).WithTimeout(Customers.Patience);
        await entities.Get<Mailbox>("ann").AskAsync(new Post());

        EntityPage<MailboxState>[] pages = await Task.WhenAll(Enumerable.Range(0, 200).Select(_ => entities.States<MailboxState>().ListAsync()));

        Assert.All(pages, page => Assert.Equal(["ann"], page.Items.Keys));
    }
}
