using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Hosting.Tests.Journal;
using ActorPhysics.Hosting.Tests.Snapshots;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Configuration;

namespace ActorPhysics.Akka.Tests.Persistence;

/// <summary>Actor systems whose journal is Akka.Persistence.Sql, on a SQLite file of their own unless the settings say otherwise.</summary>
internal static class SqlSystems
{
    public static ActorSystem Create(string folder) => CreateWith($"actorphysics.journal.connection-string = {Quoted.HoconDataSource(Path.Combine(folder, "journal.db"))}");

    public static ActorSystem CreateWith(string settings)
    {
        Config journal = ConfigurationFactory.ParseString(ClusterProvider.Settings + settings);
        return ActorSystem.Create("conformance", journal.WithFallback(PhysicsSettings.ReferenceFor(journal)));
    }

    public static void Delete(string folder)
    {
        Microsoft.Data.Sqlite.SqliteConnection.ClearAllPools();
        Directory.Delete(folder, recursive: true);
    }
}

public sealed class ActorJournalHarness : JournalHarness
{
    private readonly string _folder = Directory.CreateTempSubdirectory("actorphysics-akka-").FullName;

    internal override IJournal Open() => new ActorJournal(SqlSystems.Create(_folder));

    public override void Dispose() => SqlSystems.Delete(_folder);
}

/// <summary>The journal that replicas in an Akka cluster have passes the suite of all journals.</summary>
public sealed class ActorJournalConformance : LastingJournalConformance<ActorJournalHarness>;

public sealed class SnapshotPlugin : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("actorphysics-akka-").FullName;
    private readonly ActorSystem _system;

    public SnapshotPlugin()
    {
        _system = SqlSystems.Create(_folder);
        Store = global::Akka.Persistence.Persistence.Instance.Apply(_system).SnapshotStoreFor("actorphysics.snapshot-store");
    }

    public IActorRef Store { get; }

    public int Stores { get; set; }

    public void Dispose()
    {
        _system.Terminate().GetAwaiter().GetResult();
        SqlSystems.Delete(_folder);
    }
}

public sealed class PluginSnapshotStoreConformance(SnapshotPlugin plugin) : SnapshotStoreConformance, IClassFixture<SnapshotPlugin>
{
    private protected override ISnapshotStore CreateStore() =>
        new PluginSnapshotStore(plugin.Store, $"store-{plugin.Stores++}", incarnation: 1, ChunkBytes);

    [Fact]
    public void A_later_incarnation_has_the_snapshots_of_a_former_one_which_cannot_take_them_away()
    {
        string owner = $"store-{plugin.Stores++}";
        var former = new PluginSnapshotStore(plugin.Store, owner, incarnation: 1, ChunkBytes);
        Store(former, Name(1), Content(200, 1));
        var later = new PluginSnapshotStore(plugin.Store, owner, incarnation: 2, ChunkBytes);
        Store(later, Name(2), Content(200, 2));

        Store(former, Name(3), Content(200, 3));

        var next = new PluginSnapshotStore(plugin.Store, owner, incarnation: 3, ChunkBytes);
        Assert.Equal([Name(2), Name(1)], next.List(Group, Replica));
    }
}
