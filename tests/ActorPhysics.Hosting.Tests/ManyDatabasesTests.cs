using ActorPhysics.Machines.Stores;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosting.Tests;

public sealed class ManyDatabasesTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-databases-");
    private readonly List<IEmbeddedDatabase> _databases = [];

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void The_write_buffers_of_many_shards_leave_the_shared_memory_to_the_data()
    {
        // An engine of its own has a cache of its own, here of the default size.
        var engine = (IStoreEngine)Activator.CreateInstance(Type.GetType("ActorPhysics.RocksDb.RocksDbEngine, ActorPhysics.RocksDb")!)!;
        for (int i = 0; i < 160; i++)
        {
            _databases.Add(engine.Open(Path.Combine(_folder.FullName, $"{i}"), isNew: true, cacheBytes: 128 * 1024 * 1024));
        }

        for (int key = 0; key < 50; key++)
        {
            _databases.ForEach(database => database.Write(table: 0, writer => writer.Put(BitConverter.GetBytes(key), new byte[1000])));
        }

        Assert.Empty(_folder.GetFiles("*.sst", SearchOption.AllDirectories));
        Assert.All(_databases, database => Assert.NotNull(database.Get(pin: null, table: 0, BitConverter.GetBytes(0))));
    }

    public void Dispose()
    {
        _databases.ForEach(database => database.Dispose());
        _folder.Delete(recursive: true);
    }
}
