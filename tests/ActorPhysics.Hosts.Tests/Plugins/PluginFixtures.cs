using Akka.Actor;

namespace ActorPhysics.Hosts.Tests.Plugins;

/// <summary>An actor system with one set of plugins, shared by the tests of a class.</summary>
public abstract class PluginFixture(string plugin) : IAsyncLifetime
{
    private int _tests;

    public string Plugin { get; } = plugin;

    public string Folder { get; } = Directory.CreateTempSubdirectory("actorphysics-plugins-").FullName;

    public ActorSystem Actors { get; private set; } = null!;

    /// <summary>A number that no other test on this fixture has.</summary>
    public int NextTestNumber() => Interlocked.Increment(ref _tests);

    public async Task InitializeAsync() => Actors = PluginSystem.Create(await ConfigureAsync() + PluginSystem.Adapters(Plugin));

    public virtual async Task DisposeAsync()
    {
        await Actors.Terminate();
        Microsoft.Data.Sqlite.SqliteConnection.ClearAllPools();
        Directory.Delete(Folder, recursive: true);
    }

    protected abstract Task<string> ConfigureAsync();
}

public sealed class SqlFixture() : PluginFixture("sql")
{
    protected override Task<string> ConfigureAsync() => Task.FromResult(PluginSystem.Sql(Folder));
}

/// <summary>The node runs in the application's actor system.</summary>
public sealed class EmbeddedFixture() : PluginFixture("actorphysics")
{
    protected override Task<string> ConfigureAsync() => Task.FromResult($"{PluginSystem.Ours()}actorphysics.journal.connection-string = {PluginSystem.Database(Folder, "node")}\n");
}

/// <summary>A standalone node with three shards, reached over TCP.</summary>
public sealed class RemoteFixture() : PluginFixture("actorphysics")
{
    internal HostCluster Cluster { get; } = new(Host.Standalone, nodes: 1, "limits.max-command-bytes = 512 KiB");

    public override async Task DisposeAsync()
    {
        await base.DisposeAsync();
        await Cluster.DisposeAsync();
    }

    protected override async Task<string> ConfigureAsync() => PluginSystem.Ours(await Cluster.StartAsync(), "shards = 3");
}

public sealed class SqlContractTests(SqlFixture fixture) : PluginContract(fixture), IClassFixture<SqlFixture>;

public sealed class EmbeddedContractTests(EmbeddedFixture fixture) : PluginContract(fixture), IClassFixture<EmbeddedFixture>;
