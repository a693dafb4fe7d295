using ActorPhysics.Client;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Hosts.Tests.Entities.Shop;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class FrontEndTests
{
    [Theory]
    [BothHosts]
    public async Task A_client_without_entity_code_starts_first_and_is_the_only_kind_that_a_strict_cluster_serves(Host host)
    {
        await using HostCluster cluster = await Customers.StartAsync(host, settings: "entities.handlers-on-nodes-only = on");
        await cluster.StopAsync(1);
        await using ServiceProvider services = new ServiceCollection().AddRemoteEntityClient($"{cluster.AddressOf(1)}").BuildServiceProvider();
        EntityClient front = services.GetRequiredService<EntityClient>();
        RequestException down = await Assert.ThrowsAnyAsync<RequestException>(
            () => front.WithTimeout(TimeSpan.FromMilliseconds(100)).Get("customer", "a").AskAsync(new Rename("Early")));
        Assert.False(down.MayHaveTakenEffect);
        await cluster.StartAsync(1);
        front = front.WithTimeout(Customers.Patience);

        Assert.Equal("Hello Anna", await front.Get("customer", "a").AskAsync(new Rename("Anna")));
        using IDisposable tenant = RequestValues.Set("tenant", "acme");
        string seen = await front.TransactAsync("key", "request", async transaction =>
        {
            EntityRef anna = transaction.Get("customer", "a");
            string stored = await anna.AskAsync(new Reveal("last line"));
            await anna.AskAsync(new Rename("Anne"));
            Assert.NotNull((await anna.AskOrRefusalAsync(new Rename("bad"))).Refusal);
            long lines = await anna.AskAsync(new Note(From: 0, Count: 1, NumberedLines: 2));
            return $"{stored} {lines} {await anna.AskAsync(new Reveal("last line"))} {await anna.AskAsync(new Reveal("tenant"))}";
        });

        Assert.Equal("Anna 4 1 acme", seen);
        Assert.Equal(["a"], (await front.States<CustomerState>("customer").FindAsync(customer => customer.Name, "Anne")).Items.Keys);
        Assert.Equal(3, await front.Events<ICustomerEvent>("customer").HistoryAsync("a").CountAsync());
        await EntityCluster.FailsAsync(EntityFailure.UnknownRequest, () => front.Get("costumer", "a").AskAsync(new Rename("Anna")));
        await EntityCluster.FailsAsync(
            EntityFailure.UnknownRequest, () => front.TransactAsync(each => each.Get("customer", "a").AskAsync(new Noted(1))));
        await EntityCluster.FailsAsync(EntityFailure.UnknownRequest, () => front.States<CustomerState>("costumer").GetAsync("a"));
        await EntityCluster.FailsAsync(EntityFailure.UnknownRequest, async () => await front.Events<Noted>("costumer").FollowAsync().FirstAsync());
        await Assert.ThrowsAsync<InvalidOperationException>(() => front.States<CustomerState>("customer").DropUndeclaredIndexesAsync());
        Assert.Contains("needs the name of the type", Assert.Throws<EntityException>(() => front.States<CustomerState>()).Message);

        // A client of release 0.6.0 that has the entity's code loads in this way.
        var load = new EntityCall { Key = ByteString.CopyFromUtf8("customer/a"), Load = new Hold() };
        var refusal = await Assert.ThrowsAsync<RequestRefusedException>(
            async () => await front.Caller.SendAsync(load, Customers.Patience, default));
        Assert.Contains("only on its nodes", refusal.Message);

        static Task RenameAsync(EntityClient entities, string name) =>
            entities.TransactAsync(each => each.Get<Customer>("a").AskAsync(new Rename(name)));
        var withCode = new EntityClient(await cluster.ConnectAsync(), machines => machines.AddEntity<Customer>("customer"));
        await RenameAsync(withCode, "Annie");
        Assert.Equal("Annie", (await front.States<CustomerState>("customer").GetAsync("a"))!.Name);
        await RenameAsync(cluster.EntitiesOf(1), "Ann");
    }
}
