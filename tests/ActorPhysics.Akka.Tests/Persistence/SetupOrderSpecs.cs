using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Persistence.Sql.Config;
using Microsoft.Data.Sqlite;

namespace ActorPhysics.Akka.Tests.Persistence;

/// <summary>For specs that change the current folder or the application's configuration file.</summary>
[CollectionDefinition(nameof(ProcessWideState), DisableParallelization = true)]
public sealed class ProcessWideState;

[Collection(nameof(ProcessWideState))]
public sealed class SetupOrderSpecs : IDisposable
{
    private const string DefaultFile = "actorphysics.db";
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly string _previous = Environment.CurrentDirectory;
    private readonly string _folder = Directory.CreateTempSubdirectory("actorphysics-akka-").FullName;

    public SetupOrderSpecs() => Environment.CurrentDirectory = _folder;

    private string[] Databases => [.. new DirectoryInfo(_folder).GetFiles("*.db").Select(file => file.Name).Order(StringComparer.Ordinal)];

    [Fact]
    public async Task Every_order_of_the_setup_opens_the_configured_database()
    {
        Assert.Equal(1, await CountAsync(Physics().And(On("a.db"))));
        Assert.Equal(2, await CountAsync(Physics(On("a.db"))));
        Assert.Equal(3, await CountAsync(Physics(On("replaced.db")).And(On("a.db")).And(new MultiDataOptionsSetup())));
        Assert.Equal(["a.db"], Databases);
    }

    [Fact]
    public async Task Systems_made_from_one_setup_each_have_their_own_database()
    {
        ActorSystemSetup shared = Physics();

        Assert.All(await Task.WhenAll(CountAsync(shared.And(On("a.db"))), CountAsync(shared.And(On("b.db")))), sum => Assert.Equal(1, sum));

        Assert.Equal(["a.db", "b.db"], Databases);
        Assert.All(Databases, file =>
        {
            using var connection = new SqliteConnection(Quoted.DataSource(file));
            connection.Open();
            using var mode = new SqliteCommand("PRAGMA journal_mode", connection);
            Assert.Equal("wal", mode.ExecuteScalar());
        });
    }

    [Fact]
    public async Task Connection_options_of_the_application_win_and_the_snapshot_store_keeps_its_own_setting()
    {
        var own = new MultiDataOptionsSetup();
        own.AddDataOptions(PluginDatabase.Journal, SqliteDurability.OptionsFor("SQLite.MS", "Data Source=own.db"));

        await CountAsync(Physics().And(own).And(On("a.db", "snapshot-store.connection-string = \"Data Source=snapshots.db\"")));

        Assert.Equal(["own.db", "snapshots.db"], Databases);
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task Data_in_the_current_folder_is_never_left_behind_silently()
    {
        await CountAsync(Physics(On(DefaultFile)));

        // The program whose late configuration was ignored goes on with its data.
        Assert.Equal(2, await CountAsync(Physics().And(On("a.db"))));
        Assert.Equal([DefaultFile], Databases);

        // With the order corrected it would start empty; with a copy in both places nobody knows which is current.
        await AssertRefusedAsync(Physics(On("a.db")));
        SqliteConnection.ClearAllPools();
        Array.ForEach(Directory.GetFiles(".", $"{DefaultFile}*"), file => File.Copy(file, file.Replace(DefaultFile, "a.db", StringComparison.Ordinal)));
        await AssertRefusedAsync(Physics().And(On("a.db")));

        Assert.Equal(1, await CountAsync(Physics().And(On("b.db", "cluster.id = another"))));
        SqliteConnection.ClearAllPools();
        File.Delete(DefaultFile);
        Assert.Equal(3, await CountAsync(Physics().And(On("a.db"))));
    }

    [Fact]
    public async Task A_setup_without_a_configuration_uses_the_applications_configuration_file()
    {
        string file = System.Configuration.ConfigurationManager.OpenExeConfiguration(System.Configuration.ConfigurationUserLevel.None).FilePath;
        await File.WriteAllTextAsync(file, $"""
            <configuration>
              <configSections><section name="akka" type="Akka.Configuration.Hocon.AkkaConfigurationSection, Akka" /></configSections>
              <akka><hocon><![CDATA[ {SettingsOf("elsewhere.db", "")} ]]></hocon></akka>
            </configuration>
            """);
        try
        {
            System.Configuration.ConfigurationManager.RefreshSection("akka");

            await CountAsync(Physics());

            Assert.Equal(["elsewhere.db"], Databases);
        }
        finally
        {
            File.Delete(file);
            System.Configuration.ConfigurationManager.RefreshSection("akka");
        }
    }

    public void Dispose()
    {
        Environment.CurrentDirectory = _previous;
        SqlSystems.Delete(_folder);
    }

    private static ActorSystemSetup Physics(params Setup[] before) => ActorSystemSetup.Create(before).WithActorPhysics(machines => machines.Add("counter", () => new Counter()));

    private static BootstrapSetup On(string database, string more = "") => BootstrapSetup.Create().WithConfig(ConfigurationFactory.ParseString(SettingsOf(database, more)));

    private static string SettingsOf(string database, string more) => $$"""
        {{ClusterProvider.Settings}}
        actorphysics {
          groups = [ { id = 1, name = counter, machine = counter, members = [1] } ]
          journal.connection-string = {{Quoted.HoconDataSource(database)}}
          {{more}}
        }
        """;

    private static async Task AssertRefusedAsync(ActorSystemSetup setup)
    {
        var refusal = await Assert.ThrowsAsync<PhysicsConfigurationException>(() => CountAsync(setup));
        Assert.Contains($"{DefaultFile} holds data of this node", refusal.Message, StringComparison.Ordinal);
    }

    /// <summary>Starts a system, adds one to its counter, and returns the sum.</summary>
    private static async Task<long> CountAsync(ActorSystemSetup setup)
    {
        var system = ActorSystem.Create("order", setup);
        try
        {
            await system.GetActorPhysics().Started.WaitAsync(Patience);
            return (await (await PhysicsCluster.CounterAsync(system)).ApplyAsync(new Add(1), Patience)).Result.Sum;
        }
        finally
        {
            await system.Terminate();
        }
    }
}
