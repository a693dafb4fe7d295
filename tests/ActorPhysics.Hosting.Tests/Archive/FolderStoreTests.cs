using ActorPhysics.Nodes.Backup.Stores;

namespace ActorPhysics.Hosting.Tests.Archive;

public sealed class FolderStoreTests : IDisposable
{
    private static readonly CancellationToken None = CancellationToken.None;

    private readonly string _root = Directory.CreateTempSubdirectory("actorphysics-archive-").FullName;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public async Task A_delete_removes_the_folders_that_it_leaves_empty()
    {
        using IArchiveStore store = ArchiveStores.Open(_root);
        await store.TryCreateAsync("a/b/c/1", new byte[1], None);
        await store.TryCreateAsync("a/2", new byte[1], None);

        await store.DeleteAsync("a/b/c/1", None);
        Assert.Equal(["2"], NamesIn("a"));

        await store.DeleteAsync("a/2", None);
        Assert.Equal(["_partial"], NamesIn(""));
    }

    [Fact]
    public async Task Writes_and_lists_succeed_while_deletes_remove_their_folder()
    {
        using IArchiveStore store = ArchiveStores.Open(_root);

        await Task.WhenAll(Enumerable.Range(0, 4).Select(async writer =>
        {
            for (int round = 0; round < 25; round++)
            {
                Assert.True(await store.TryCreateAsync($"a/b/{writer}", default, None));
                Assert.Contains($"a/b/{writer}", await store.ListAsync("", None));
                await store.DeleteAsync($"a/b/{writer}", None);
                Assert.DoesNotContain($"a/b/{writer}", await store.ListAsync("a/", None));
            }
        }));
    }

    [Fact]
    public async Task A_write_removes_what_a_crashed_writer_left_long_ago()
    {
        using IArchiveStore store = ArchiveStores.Open(_root);
        string partials = Directory.CreateDirectory(Path.Combine(_root, "_partial")).FullName;
        await File.WriteAllTextAsync(Path.Combine(partials, "old.partial"), "", None);
        await File.WriteAllTextAsync(Path.Combine(partials, "new.partial"), "", None);
        File.SetLastWriteTimeUtc(Path.Combine(partials, "old.partial"), DateTime.UtcNow.AddDays(-2));

        await store.TryCreateAsync("a", new byte[1], None);
        await store.TryCreateAsync("a", new byte[1], None);

        Assert.Equal(["new.partial"], NamesIn("_partial"));
        Assert.Equal(["a"], await store.ListAsync("", None));
    }

    [Fact]
    public async Task A_file_in_the_place_of_the_folder_fails_every_call()
    {
        string file = Path.Combine(_root, "nightly.backup");
        await File.WriteAllTextAsync(file, "", None);
        using IArchiveStore store = ArchiveStores.Open(file);

        await RemoteStores.AssertEveryCallFailsAsync(store, "is a file");
    }

    [Theory]
    [InlineData("")]
    [InlineData("../a")]
    [InlineData("/a")]
    [InlineData("a//b")]
    [InlineData("_partial/a")]
    public async Task A_name_outside_the_archive_is_refused(string name)
    {
        using IArchiveStore store = ArchiveStores.Open(Path.Combine(_root, "archive"));

        await Assert.ThrowsAsync<ArgumentException>(() => store.ReadAsync(name, None));
        await Assert.ThrowsAsync<ArgumentException>(() => store.ListAsync($"{name}/", None));
    }

    private IEnumerable<string?> NamesIn(string folder) => Directory.GetFileSystemEntries(Path.Combine(_root, folder)).Select(Path.GetFileName);
}
