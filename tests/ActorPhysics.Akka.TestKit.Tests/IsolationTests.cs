using System.Net;
using System.Net.Sockets;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Cluster;
using Akka.Hosting;
using Akka.Persistence;
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;

namespace ActorPhysics.Akka.Testing.Tests;

public sealed class IsolationTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory();

    // A host that listened at this address would fail, and one that dialled it would be seen.
    private readonly TcpListener _taken = new(IPAddress.Loopback, 0);

    public IsolationTests() => _taken.Start();

    private string Taken => $"{_taken.LocalEndpoint}";

    public void Dispose()
    {
        _taken.Dispose();
        _folder.Delete(recursive: true);
    }

    [Fact]
    public async Task Parallel_hosts_share_nothing_and_are_ready_at_once()
    {
        await Task.WhenAll(Enumerable.Range(1, 6).Select(host => Task.Run(() => UseTemplateAsync((uint)host, settings: []))));

        Assert.Empty(Directory.GetFileSystemEntries(".", "actorphysics.db*"));
    }

    [Theory]
    [InlineData("Wal")]
    [InlineData("Sql")]
    public async Task The_options_of_a_deployment_open_no_file_and_no_port(string journal)
    {
        await UseTemplateAsync(cents: 5, new()
        {
            ["Nodes:0"] = Taken,
            ["Nodes:1"] = Taken,
            ["Nodes:2"] = Taken,
            ["Founders"] = "3",
            ["ClientAddress"] = Taken,
            ["HttpAddress"] = Taken,
            ["Tls:Certificate"] = PathOf("missing.crt"),
            ["Tls:Key"] = PathOf("missing.key"),
            ["Tls:Ca"] = PathOf("missing-ca.crt"),
            ["RestoreFrom"] = PathOf("missing"),
            ["Journal"] = journal,
            ["WalDirectory"] = PathOf("log"),
            ["ConnectionString"] = Quoted.DataSource(PathOf("node.db")),
        });

        AssertUntouched();
    }

    [Fact]
    public async Task The_HOCON_of_a_deployment_opens_no_file_and_no_port()
    {
        await using DiaryApp app = await DiaryApp.StartAsync(hocon: $$"""
            actorphysics {
              cluster.nodes = [ { id = 1, address = "{{Taken}}" }, { id = 2, address = "{{Taken}}" }, { id = 3, address = "{{Taken}}" } ]
              node { id = 2, client-address = "{{Taken}}", direct-link = on, loops = 2 }
              groups = [ { id = 1, name = config, machine = config, members = [1, 2, 3] }, { id = 2, name = main, storage = disk, members = [2, 3] } ]
              config.group = 1
              spaces = [ { name = entities, machine = entities, storage = disk, sharding = hash, shards = 2, replicas = 3 } ]
              store.dir = {{Quoted.Hocon(PathOf("store"))}}
              persistence.journal = "actorphysics.wal"
              wal.dir = {{Quoted.Hocon(PathOf("log"))}}
            }
            """);

        await app["anna"].AskAsync(new Relay(Hops: 2));
        await app.WaitAsync();

        Assert.Equal("real receipt", await app.TextAsync("relay-0"));
        AssertUntouched();
    }

    [Fact]
    public async Task An_application_with_its_own_Akka_cluster_forms_one_alone_and_without_a_port()
    {
        await using DiaryApp app = await DiaryApp.StartAsync(hocon: $$"""
            akka.actor.provider = cluster
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{((IPEndPoint)_taken.LocalEndpoint).Port}} }
            akka.cluster.seed-nodes = ["akka.tcp://diaries@{{Taken}}"]
            """);
        Cluster cluster = Cluster.Get(app.Services.GetRequiredService<ActorSystem>());

        await app["anna"].AskAsync(new Note("note"));

        await Eventually.HoldsAsync(() => Task.FromResult(cluster.SelfMember.Status == MemberStatus.Up));
        AssertUntouched();
    }

    [Fact]
    public async Task A_node_that_runs_on_the_same_files_is_not_noticed()
    {
        string hocon = $$"""actorphysics { persistence.journal = "actorphysics.wal", wal.dir = {{Quoted.Hocon(PathOf("log"))}} }""";
        await using DiaryApp onDisk = await DiaryApp.StartWithAsync(_ => { }, hocon);
        await onDisk.Entities.WithTimeout(Eventually.Patience).Get<Diary>("anna").AskAsync(new Note("on disk"));

        await using DiaryApp inMemory = await DiaryApp.StartAsync(hocon: hocon);
        await inMemory["anna"].AskAsync(new Note("in memory"));

        Assert.Equal("on disk", await onDisk.TextAsync("anna"));
        Assert.Equal("in memory", await inMemory.TextAsync("anna"));
    }

    [Fact]
    public async Task The_node_of_the_persistence_plugins_is_in_memory_too()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Services.AddAkka("events", akka => akka.WithActorPhysicsPersistence()).UseActorPhysicsInMemory(new FakeTimeProvider());
        using IHost host = builder.Build();
        await host.StartAsync();

        IActorRef counter = host.Services.GetRequiredService<ActorSystem>().ActorOf(Props.Create<Counter>());

        Assert.Equal(1, await counter.Ask<long>("event", Eventually.Patience));
        Assert.Empty(Directory.GetFileSystemEntries(".", "actorphysics.db*"));
        await host.StopAsync();
    }

    [Fact]
    public async Task Snapshots_stay_in_memory_too()
    {
        await using DiaryApp app = await DiaryApp.StartAsync(hocon: "actorphysics.snapshots.every-entries = 5");
        PhysicsNode node = app.Services.GetRequiredService<ActorSystem>().GetActorPhysics();

        await Eventually.HoldsAsync(async () =>
        {
            await app["anna"].AskAsync(new Note("note"));
            return (await node.GetStatusAsync()).Groups.SelectMany(group => group.Replicas).Any(replica => replica.TrimmedThrough.Value > 20);
        });
    }

    private static async Task UseTemplateAsync(uint cents, Dictionary<string, string> settings)
    {
        var time = new FakeTimeProvider();
        await using var factory = new WebApplicationFactory<Program>();
        WebApplicationFactory<Program> app = factory.WithWebHostBuilder(web =>
        {
            web.UseSetting("Logging:LogLevel:Default", "Warning");
            settings.ToList().ForEach(setting => web.UseSetting($"Physics:{setting.Key}", setting.Value));
            web.ConfigureServices(services => services.UseActorPhysicsInMemory(time));
        });
        using HttpClient http = app.CreateClient();
        Assert.Equal("Healthy", await http.GetStringAsync("/readyz"));

        (await http.PostAsJsonAsync("/deposits", new Deposit("anna", cents))).EnsureSuccessStatusCode();
        time.Advance(TimeSpan.FromDays(100 * cents));
        await app.Services.WaitForOwedWorkAsync();

        Assert.Equal(new Balance(cents), await http.GetFromJsonAsync<Balance>("/accounts/anna"));
        Assert.Equal("Healthy", await http.GetStringAsync("/healthz"));
        Assert.Equal("Healthy", await http.GetStringAsync("/readyz"));
    }

    private string PathOf(string name) => Path.Combine(_folder.FullName, name).Replace('\\', '/');

    private void AssertUntouched()
    {
        Assert.Empty(_folder.GetFileSystemInfos());
        Assert.False(_taken.Pending());
    }

    private sealed class Counter : ReceivePersistentActor
    {
        public Counter() => Command<string>(text => Persist(text, _ => Sender.Tell(LastSequenceNr)));

        public override string PersistenceId => "counter";
    }
}
