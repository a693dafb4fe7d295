using ActorPhysics.Akka.Configuration;
using ActorPhysics.Entities;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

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

    [Theory]
    [InlineData("Production")]
    [InlineData("Staging")]
    public async Task No_empty_cluster_begins_beside_the_archive_of_an_earlier_one(string environment)
    {
        string archive = $"Archive={Path.Combine(_volume, "archive")}";
        string mistyped = $"DataDirectory={Path.Combine(_volume, "other")}";
        Assert.Equal(1, await DepositAsync(Service([$"DataDirectory={Folder}", archive], environment)));

        // The second start finds the folder that the first has made.
        for (int start = 0; start < 2; start++)
        {
            await using WebApplication app = Service([mistyped, archive], environment);
            await app.StartAsync(CancellationToken.None);
            HealthCheckService health = app.Services.GetRequiredService<HealthCheckService>();
            await Eventually.HoldsAsync(async () => (await health.CheckHealthAsync(CancellationToken.None)).Entries.Values.Any(entry =>
                entry.Status == HealthStatus.Unhealthy
                && $"{entry.Description}".Contains("holds an earlier one", StringComparison.Ordinal)));
            EntityRef anna = app.Services.GetRequiredService<EntityClient>().WithTimeout(TimeSpan.FromSeconds(1))
                .Get<Account>("anna");
            await Assert.ThrowsAnyAsync<Client.RequestException>(
                () => anna.AskAsync(new Deposit("anna", 1), cancellation: CancellationToken.None));
            await app.StopAsync(CancellationToken.None);
        }

        Assert.Equal(2, await DepositAsync(Service([$"DataDirectory={Folder}", archive], environment)));
        Assert.Equal(1, await DepositAsync(Service([mistyped, $"{archive}2"], environment)));
    }

    [Fact]
    public async Task A_new_folder_inside_the_former_one_is_refused()
    {
        await DepositAsync($"DataDirectory={Folder}");

        await AssertRefusedAsync($"its data is in {Folder}.", $"DataDirectory={Folder}/node");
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

    [Theory]
    [InlineData("Physics__DataDirectory=/data/node")]
    [InlineData("Physics__DataDirectory=/data/node", "Journal=Sql")]
    [InlineData("Physics__DataDirectory=/data/node", "DataDirectory=new-node")]
    [InlineData("Physics__DataDirectory=/data/node", "DataDirectory=new-node", "Journal=Sql")]
    [InlineData("WalDirectory = ", "WalDirectory=new-node")]
    [InlineData("ConnectionString = ", "ConnectionString=Data Source=new-node.db")]
    [InlineData("ConnectionString = ", "ConnectionString=Data Source=new-node.db", "Journal=Sql")]
    public async Task In_production_no_store_begins_in_the_current_folder(string remedy, params string[] settings)
    {
        await AssertRefusedAsync(remedy, settings);

        Assert.Empty(Directory.GetFileSystemEntries(".", "new-node*"));
        Assert.Empty(Directory.GetFileSystemEntries(".", "actorphysics.db*"));
    }

    [Theory]
    [InlineData("Wal", "DataDirectory=")]
    [InlineData("Wal", "WalDirectory=")]
    [InlineData("Sql", "ConnectionString=Data Source=")]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task A_store_that_began_in_development_opens_in_production(string journal, string setting)
    {
        string[] settings = [$"Journal={journal}", setting + Path.GetRelativePath(".", Path.Combine(_volume, "node"))];

        Assert.Equal(1, await DepositAsync(Service(settings, Environments.Development)));
        Assert.Equal(2, await DepositAsync(settings));
    }

    [Fact]
    public async Task A_relative_archive_an_unexpanded_file_and_a_misnamed_section_are_refused()
    {
        await AssertRefusedAsync("The archive would begin in", $"DataDirectory={Folder}", "Archive=new-archive");
        await AssertRefusedAsync(
            "has the variable ${NODE}", "Journal=Sql", $"ConnectionString=Data Source={_volume}/${{NODE}}.db");

        await using WebApplication app = WebApplication.CreateSlimBuilder([$"--Physic:DataDirectory={Folder}"])
            .AddActorPhysics("bank", physics => physics.AddEntity<Account>("account")).Build();
        ActorSystem system = app.Services.GetRequiredService<ActorSystem>();
        Assert.StartsWith("Physic:DataDirectory has no effect",
            Assert.Throws<PhysicsConfigurationException>(system.GetActorPhysics).Message);
        await system.Terminate();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false, "Archive=none")]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task In_production_the_health_asks_for_an_archive_or_for_none(bool asks, params string[] settings)
    {
        await using WebApplication app = Service([$"DataDirectory={Folder}", .. settings]);
        await app.StartAsync(CancellationToken.None);

        var health =
            Health.OfNode(await app.Services.GetRequiredService<ActorSystem>().GetActorPhysics().GetStatusAsync());
        await app.StopAsync(CancellationToken.None);

        Assert.Equal(asks, $"{health}".Contains("there is no continuous backup", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_missing_parent_and_a_file_are_refused()
    {
        await AssertRefusedAsync("does not exist", $"DataDirectory={Folder}/node");
        await File.WriteAllTextAsync(Folder, "");
        await AssertRefusedAsync("is a file", $"DataDirectory={Folder}");
    }

    [Theory]
    [InlineData("is empty", "DataDirectory=")]
    [InlineData("must be the path", "DataDirectory=Data Source=node.db")]
    [InlineData("only a shell expands", "DataDirectory=~/data")]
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

    private static WebApplication Service(string[] settings, string environment = "Production") => WebApplication
        .CreateSlimBuilder([
            "--urls=http://127.0.0.1:0",
            "--Logging:LogLevel:Default=None",
            $"--environment={environment}",
            .. settings.Select(setting => $"--Physics:{setting}")])
        .AddActorPhysics("bank", physics => physics.AddEntity<Account>("account"))
        .Build();

    private static Task<long> DepositAsync(params string[] settings) => DepositAsync(Service(settings));

    private static async Task<long> DepositAsync(WebApplication service)
    {
        await using WebApplication app = service;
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
