using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Client;
using ActorPhysics.Entities;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosts.Tests.Entities.Shop;
using ActorPhysics.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorPhysics.Hosts.Tests.Entities.Tenants;

/// <summary>A node declares tenants, and its clients declare nothing.</summary>
public sealed class DeclaredRulesTests(DeclaredRulesTests.TenantNode node, Books books)
    : IClassFixture<DeclaredRulesTests.TenantNode>, IClassFixture<Books>
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_client_keeps_the_tenants_of_the_nodes_apart(bool hasEntityCode)
    {
        EntityClient client = (hasEntityCode
            ? new EntityClient(node.Connection, Register)
            : EntityClient.Remote(node.Connection))
            .WithTimeout(Customers.Patience);
        EntityStates<LedgerState> ledgers = client.States<LedgerState>("ledger");
        await Books.AsAsync("shop=globex", () => client.Get("ledger", "globex/1").AskAsync(new Book(1)));
        using IDisposable values = RequestValues.Set("shop", "acme");
        await client.Get("ledger", "acme/1").AskAsync(new Book(1));

        await Assert.ThrowsAsync<RefusedException>(() => client.Get("ledger", "globex/1").AskAsync(new Book(1)));
        await Assert.ThrowsAsync<RefusedException>(
            () => client.TransactAsync(each => each.Get("ledger", "globex/1").AskAsync(new Book(1))));
        await Assert.ThrowsAsync<RefusedException>(() => ledgers.GetAsync("globex/1"));
        await Assert.ThrowsAsync<RefusedException>(async () => await ledgers.WatchAsync("globex/1").FirstAsync());
        await Assert.ThrowsAsync<RefusedException>(
            async () => await client.Get("ledger", "globex/1").FollowProgressAsync<string>().FirstAsync());
        Assert.Equal(["acme/1"], (await ledgers.ListAsync()).Items.Keys);
        Assert.Equal(2, (await client.WithoutReadFilters().States<LedgerState>("ledger").ListAsync()).Items.Count);
    }

    [Fact]
    public async Task A_front_end_without_the_read_filter_of_the_nodes_reads_nothing()
    {
        await Books.AsAsync(
            "tenant=globex", () => books["standalone"].Get("ledger", "globex:1").AskAsync(new Book(1)));
        EntityClient careless = EntityClient.Remote(books["front end"].Caller.Client).WithTimeout(Customers.Patience);

        var refusal = await Assert.ThrowsAsync<InvalidOperationException>(
            () => careless.States<LedgerState>("ledger").ListAsync());

        Assert.Contains("IEntityReadFilter", refusal.Message, StringComparison.Ordinal);
        Assert.NotNull(await careless.WithoutReadFilters().States<LedgerState>("ledger").GetAsync("globex:1"));
    }

    [Fact]
    public async Task A_front_end_that_alone_declares_tenants_makes_no_call()
    {
        await using ServiceProvider services = new ServiceCollection().UseTenantValue("tenant").BuildServiceProvider();
        EntityClient hopeful = EntityClient.Remote(books["front end"].Caller.Client, services)
            .WithTimeout(Customers.Patience);

        var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() =>
            Books.AsAsync("tenant=acme", () => hopeful.Get("ledger", "acme:1").AskAsync(new Book(1))));

        Assert.Contains("UseTenantValue", refusal.Message, StringComparison.Ordinal);
    }

    private static void Register(StateMachineRegistry machines) => machines.AddEntity<Ledger>("ledger");

    public sealed class TenantNode : IAsyncLifetime
    {
        private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-tenants-");
        private IHost _host = null!;

        public ActorPhysicsClient Connection => _host.Services.GetRequiredService<EntityClient>().Caller.Client;

        public async Task InitializeAsync()
        {
            var options = NodeOptions.FromText($$"""
                actorphysics {
                  cluster.nodes = [ { id = 1, name = only, address = "127.0.0.1:{{LoopbackPorts.Find(1)[0]}}" } ]
                  node.data-dir = {{System.Text.Json.JsonSerializer.Serialize(Path.Combine(_folder.FullName, "data"))}}
                  journal { segment-bytes = 4 MiB, disk-reserve-bytes = 1 MiB }
                  groups = [ { id = 1000, name = config, machine = config, members = [1] } ]
                  config.group = 1000
                }
                """);
            _host = await new HostBuilder()
                .ConfigureServices(services =>
                    services.UseTenantValue("shop", separator: '/').AddStandaloneActorPhysics(options, Register))
                .StartAsync();
        }

        public async Task DisposeAsync()
        {
            await _host.StopAsync();
            await ((IAsyncDisposable)_host).DisposeAsync();
            _folder.Delete(recursive: true);
        }
    }
}
