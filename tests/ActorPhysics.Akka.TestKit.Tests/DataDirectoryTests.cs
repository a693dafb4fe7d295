using ActorPhysics.Akka.Configuration;
using ActorPhysics.Entities;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Event;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Akka.Testing.Tests;

public sealed class DataDirectoryTests : IDisposable
{
    private readonly string _volume = Directory.CreateTempSubdirectory("actorphysics-data-").FullName;

    private string Folder => Path.Combine(_volume, "a node; \u00e4");

    public void Dispose() => Directory.Delete(_volume, recursive: true);

    [Theory]
    [InlineData("Wal", "Sql")]
    [InlineData("Sql", "Wal")]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task One_small_folder_holds_all_data_and_can_be_moved(string journal, string other)
    {
        Assert.Equal(1, await DepositAsync($"Journal={journal}", $"DataDirectory={Folder}"));
        Assert.Equal([Folder], Directory.GetFileSystemEntries(_volume));
        Assert.InRange(new DirectoryInfo(Folder).GetFiles("*", SearchOption.AllDirectories).Sum(file => file.Length), 1, 16 << 20);

        string moved = Path.Combine(_volume, "moved");
        Directory.Move(Folder, moved);
        await AssertRefusedAsync("This node's data is in", $"Journal={other}", $"DataDirectory={moved}");
        Assert.Equal(2, await DepositAsync($"Journal={journal}", $"DataDirectory={moved}/"));
    }

    [Fact]
    public async Task The_log_of_a_connection_string_is_not_left_behind_and_opens_by_its_folder()
    {
        string file = Path.Combine(_volume, "node.db");
        await DepositAsync($"ConnectionString={Quoted.DataSource(file)}");

        await AssertRefusedAsync($"its data is in {file}-log", $"DataDirectory={_volume}");
        await AssertRefusedAsync($"its data is in {file}-log", $"DataDirectory={Folder}");
        Assert.Equal(2, await DepositAsync($"DataDirectory={file}-log"));
    }

    [Fact]
    public async Task A_new_folder_inside_the_former_one_is_refused_and_one_beside_it_is_warned_of()
    {
        await DepositAsync($"DataDirectory={Folder}");

        await AssertRefusedAsync($"its data is in {Folder}.", $"DataDirectory={Folder}/node");

        await using WebApplication app = Service([$"DataDirectory={Folder}2"]);
        ActorSystem system = app.Services.GetRequiredService<ActorSystem>();
        using Inbox warnings = Inbox.Create(system);
        system.EventStream.Subscribe(warnings.Receiver, typeof(Warning));
        await app.StartAsync(CancellationToken.None);
        object warning = warnings.ReceiveWhere(each => $"{each}".Contains("began empty", StringComparison.Ordinal), TimeSpan.FromMinutes(1));
        Assert.Contains($"although {Folder} holds data", $"{warning}", StringComparison.Ordinal);
        await app.StopAsync(CancellationToken.None);
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task A_database_nearby_stops_only_the_node_whose_data_it_has()
    {
        string file = Path.Combine(_volume, "node.db");
        await File.WriteAllTextAsync(Path.Combine(_volume, "text.db"), new string('x', 9000));
        await DepositAsync("Journal=Sql", $"ConnectionString={Quoted.DataSource(file)}");

        await AssertRefusedAsync($"its data is in {file}", "Journal=Sql", $"DataDirectory={Folder}");
        Assert.Equal(1, await DepositAsync("ClusterId=other", $"DataDirectory={Folder}"));
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task A_database_in_the_folder_beside_the_new_one_shows_in_the_health()
    {
        await DepositAsync("Journal=Sql", $"DataDirectory={Folder}");

        await using WebApplication app = Service(["Journal=Sql", $"DataDirectory={Folder}2"]);
        await app.StartAsync(CancellationToken.None);
        PhysicsNode node = app.Services.GetRequiredService<ActorSystem>().GetActorPhysics();
        await Eventually.HoldsAsync(async () =>
            $"{Health.OfNode(await node.GetStatusAsync())}".Contains($"although {Folder} ", StringComparison.Ordinal));
        await app.StopAsync(CancellationToken.None);
    }

    [Fact]
    public async Task A_missing_parent_and_a_file_are_refused()
    {
        await AssertRefusedAsync("does not exist", $"DataDirectory={Folder}/node");
        await File.WriteAllTextAsync(Folder, "");
        await AssertRefusedAsync("is a file", $"DataDirectory={Folder}");
    }

    [Theory]
    [InlineData("must be the path", "DataDirectory=")]
    [InlineData("must be the path", "DataDirectory=Data Source=node.db")]
    [InlineData("must be the path", "DataDirectory=~/data")]
    [InlineData("and ConnectionString", "DataDirectory=a", "ConnectionString=Data Source=b.db")]
    [InlineData("and WalDirectory", "DataDirectory=a", "WalDirectory=b")]
    public async Task A_mistake_is_found_before_the_start(string error, params string[] settings)
    {
        await using WebApplication app = Service(settings);
        Assert.Contains(error, app.Services.FindActorPhysicsSettingsError(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task With_a_database_server_the_folder_holds_the_entities()
    {
        await using WebApplication app = Service([$"DataDirectory={Folder}", "ProviderName=PostgreSQL.15", "ConnectionString=Database=bank"]);
        var config = app.Services.GetRequiredService<AkkaConfigurationBuilder>().Configuration.Value;

        Assert.Equal(Path.Combine(Folder, "store"), config.GetString("actorphysics.store.dir"));
        Assert.Equal("Database=bank", config.GetString("actorphysics.journal.connection-string"));
    }

    private static WebApplication Service(string[] settings) => WebApplication
        .CreateSlimBuilder(["--urls=http://127.0.0.1:0", "--Logging:LogLevel:Default=None", .. settings.Select(setting => $"--Physics:{setting}")])
        .AddActorPhysics("bank", physics => physics.AddEntity<Account>("account"))
        .Build();

    private static async Task<long> DepositAsync(params string[] settings)
    {
        await using WebApplication app = Service(settings);
        await app.StartAsync(CancellationToken.None);
        Balance balance = await app.Services.GetRequiredService<EntityClient>().Get<Account>("anna")
            .AskAsync(new Deposit("anna", 1), cancellation: CancellationToken.None);
        await app.StopAsync(CancellationToken.None);
        return balance.Cents;
    }

    private static async Task AssertRefusedAsync(string reason, params string[] settings)
    {
        await using WebApplication app = Service(settings);
        ActorSystem system = app.Services.GetRequiredService<ActorSystem>();
        Assert.Contains(reason, Assert.Throws<PhysicsConfigurationException>(system.GetActorPhysics).Message, StringComparison.Ordinal);
        await system.Terminate();
    }
}
