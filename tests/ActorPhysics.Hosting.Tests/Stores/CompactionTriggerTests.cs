using System.Text;
using ActorPhysics.Machines.Stores;

namespace ActorPhysics.Hosting.Tests.Stores;

public sealed class CompactionTriggerTests : IDisposable
{
    private const int Rows = 5000;

    // One more would fill level 0.
    private const int Flushes = 7;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-compaction-");

    [Fact]
    public void A_feed_that_is_trimmed_while_data_grows_causes_no_rewrite_at_each_checkpoint()
    {
        var engine = (IStoreEngine)Activator.CreateInstance(Type.GetType("ActorPhysics.RocksDb.RocksDbEngine, ActorPhysics.RocksDb")!)!;
        using IEmbeddedDatabase database = engine.Open(PathOf("work"), isNew: true, cacheBytes: 128 * 1024 * 1024);

        for (int flush = 1; flush <= Flushes; flush++)
        {
            database.Write(table: 0, writer =>
            {
                foreach (int row in Enumerable.Range(flush * Rows, Rows))
                {
                    writer.Put(Encoding.UTF8.GetBytes($"entity {row:D6}"), "state"u8);
                    writer.Put(Encoding.UTF8.GetBytes($"feed {row:D6}"), "mark"u8);
                    writer.Delete(Encoding.UTF8.GetBytes($"feed {row - Rows:D6}"));
                }
            });
            database.Checkpoint(PathOf($"{flush}"));
        }

        Assert.Equal(Flushes, Directory.GetFiles(PathOf($"{Flushes}"), "*.sst").Length);
    }

    [Fact]
    public void Many_small_checkpoints_do_not_rewrite_the_rest_of_the_state()
    {
        using var replica = new DiskReplica();
        replica.Fill(keys: 1000, seed: 0);
        replica.Save(index: 1);
        string[] large = [.. replica.Database.TableFiles];

        for (int index = 2; index <= 2 * Flushes; index++)
        {
            replica.Fill(keys: 3, seed: index);
            replica.Save((ulong)index);
            Assert.InRange(replica.Database.TableFiles.Count, 2, Flushes);
        }

        Assert.NotEmpty(large.Intersect(replica.Database.TableFiles, StringComparer.Ordinal));
        Assert.True(replica.Store.TryGet(BitConverter.GetBytes(0), out ReadOnlyMemory<byte> value));
        byte[] last = new byte[value.Length];
        new Random(2 * Flushes).NextBytes(last);
        Assert.Equal(last, value.ToArray());
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private string PathOf(string name) => Path.Combine(_folder.FullName, name);
}
