using ActorPhysics.Akka;
using ActorPhysics.Entities;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosts.Tests.Entities.Shop;
using ActorPhysics.Testing;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorPhysics.Hosts.Tests.Entities.Tenants;

public sealed record Book(long Cents, string Group = "") : IRequest<string>;

public sealed record Booked(long Cents);

[OrderedIndex(nameof(Group), nameof(Cents))]
public sealed class LedgerState
{
    [Indexed] public string Group { get; set; } = "";
    public long Cents { get; set; }
}

public sealed class Ledger : Entity<LedgerState>
{
    public string Handle(Book book)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(State.Cents + book.Cents);
        State.Group = book.Group;
        State.Cents += book.Cents;
        this.Record(new Booked(book.Cents));
        return $"{Id.Split(':')[0]} has {State.Cents}";
    }
}

/// <summary>Ids begin with their tenant, or with "all". The tenant is the value "tenant" or "shop", and the user "eve" is locked out.</summary>
public sealed class OwnerFilter : IEntityFilter, IEntityReadFilter
{
    public async ValueTask InvokeAsync(EntityInvocation invocation, Func<ValueTask> handle)
    {
        try
        {
            await (Admits(invocation.Id) ? handle() : throw new RefusedException("not yours"));
        }
        catch (ArgumentOutOfRangeException)
        {
            throw new RefusedException("overdrawn");
        }
    }

    public ValueTask<bool> AllowsAsync(EntityRead read, CancellationToken cancellation) => new(Admits(read.Id));

    private static bool Admits(string id) => RequestValues.Get("user") != "eve"
        && id.Split(':')[0] is var owner && (owner == "all" || owner == (RequestValues.Get("tenant") ?? RequestValues.Get("shop")));
}

/// <summary>A service with one node of each host, and a front end of the standalone one.</summary>
public sealed class Books : IAsyncLifetime
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-books-");
    private readonly Dictionary<string, IHost> _hosts = [];

    public static TheoryData<string> Places => ["standalone", "akka", "front end"];

    public EntityClient this[string place] => _hosts[place].Services.GetRequiredService<EntityClient>().WithTimeout(Customers.Patience);

    /// <param name="values">Such as "tenant=acme user=ann".</param>
    public static async Task<T> AsAsync<T>(string values, Func<Task<T>> work)
    {
        // They end with this method.
        foreach (string[] value in values.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(each => each.Split('=')))
        {
            RequestValues.Set(value[0], value[1]);
        }

        return await work();
    }

    public async Task InitializeAsync()
    {
        string address = $"127.0.0.1:{LoopbackPorts.Find(1)[0]}";
        var options = NodeOptions.FromText($$"""
            actorphysics {
              cluster.nodes = [ { id = 1, name = only, address = "{{address}}" } ]
              node.data-dir = {{System.Text.Json.JsonSerializer.Serialize(Path.Combine(_folder.FullName, "data"))}}
              journal { segment-bytes = 4 MiB, disk-reserve-bytes = 1 MiB }
              groups = [ { id = 1000, name = config, machine = config, members = [1] } ]
              config.group = 1000
            }
            """);
        await StartAsync("standalone", services =>
            services.AddScoped<IEntityFilter, OwnerFilter>()
                .AddStandaloneActorPhysics(options, machines => machines.AddEntity<Ledger>("ledger")));
        await StartAsync("akka", services => services.AddSingleton<IEntityFilter, OwnerFilter>().AddEntityClient().AddAkka("books", AddNode));
        await StartAsync("front end", services => services.AddScoped<IEntityReadFilter, OwnerFilter>().AddRemoteEntityClient(address));
    }

    public async Task DisposeAsync()
    {
        foreach (IHost host in _hosts.Values)
        {
            await host.StopAsync();
            await ((IAsyncDisposable)host).DisposeAsync();
        }

        Microsoft.Data.Sqlite.SqliteConnection.ClearAllPools();
        _folder.Delete(recursive: true);
    }

    private void AddNode(AkkaConfigurationBuilder akka) => akka.WithActorPhysics(physics =>
        physics.AddEntity<Ledger>("ledger").ConnectionString = $"Data Source=\"{Path.Combine(_folder.FullName, "books.db")}\"");

    private async Task StartAsync(string place, Action<IServiceCollection> add) =>
        _hosts[place] = await new HostBuilder().ConfigureServices(add).StartAsync();
}

[CollectionDefinition(nameof(Books))]
public sealed class SharedBooks : ICollectionFixture<Books>;
