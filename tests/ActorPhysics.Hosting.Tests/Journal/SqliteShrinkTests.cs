using ActorPhysics.Client;
using ActorPhysics.Hosting.Tests.Nodes;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosting.Tests.Journal;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class SqliteShrinkTests
{
    private const int Mebibyte = 1024 * 1024;

    [Fact]
    public async Task The_database_file_shrinks_after_its_keys_are_deleted()
    {
        await using TestCluster cluster = await new TestCluster(nodes: 1, "journal.kind = sqlite, snapshots { every-log-bytes = 64 MiB, every-entries = 30 }").StartAsync();
        var kv = new KvClient(await cluster.ConnectAsync(), TestCluster.FirstGroup);
        for (int i = 0; i < 30; i++)
        {
            await kv.PutAsync("key", new byte[Mebibyte / 2]);
        }

        FileInfo database = new DirectoryInfo(cluster.FolderOf(1)).EnumerateFiles("*", SearchOption.AllDirectories).Single(file => File.Exists(file.FullName + "-wal"));
        Assert.InRange(database.Length, 8 * Mebibyte, long.MaxValue);

        await TestCluster.UntilAsync(async () =>
        {
            await kv.DeleteAsync("key");
            database.Refresh();
            return database.Length < 2 * Mebibyte;
        });
    }
}
