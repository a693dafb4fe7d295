using ActorPhysics.Nodes.Backup.Stores;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosting.Tests.Archive;

/// <summary>What <see cref="IArchiveStore"/> promises, in a folder and on real servers.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class StoreConformanceTests : IDisposable
{
    private static readonly CancellationToken None = CancellationToken.None;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-archive-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory, OnArchive(ArchiveKind.Folder), OnArchive(ArchiveKind.S3), OnArchive(ArchiveKind.Azure)]
    public async Task A_plain_store_keeps_nothing_of_a_deleted_object(ArchiveKind kind)
    {
        using IArchiveStore store = ArchiveStores.Open(NewAddress(kind));
        await store.TryCreateAsync("bases/1-1", new byte[1], None);
        await store.TryCreateAsync("bases/2-2", new byte[1], None);
        await store.DeleteAsync("bases/1-1", None);
        var found = new StoreRemnants(name => !name.EndsWith('/'));

        await store.FindRemnantsAsync(found, None);

        Assert.Empty(found.Findings.Concat(found.Doubts).Concat(found.Caveats));
    }

    [Theory, OnArchive(ArchiveKind.Folder), OnArchive(ArchiveKind.S3), OnArchive(ArchiveKind.Azure)]
    public async Task A_name_is_created_once_and_keeps_its_first_content(ArchiveKind kind)
    {
        string address = NewAddress(kind);
        using IArchiveStore store = ArchiveStores.Open(address);
        using IArchiveStore other = ArchiveStores.Open(address);

        Assert.True(await store.TryCreateAsync("a/b.log", new byte[] { 0, 1, 2, 3 }.AsMemory(1, 2), None));
        Assert.False(await store.TryCreateAsync("a/b.log", new byte[] { 4 }, None));
        Assert.False(await other.TryCreateAsync("a/b.log", new byte[] { 5 }, None));

        Assert.Equal(new byte[] { 1, 2 }, await other.ReadAsync("a/b.log", None));
        Assert.Equal(["a/b.log"], await other.ListAsync("", None));
        Assert.Equal(address, store.Location);
    }

    [Theory, OnArchive(ArchiveKind.Folder), OnArchive(ArchiveKind.S3), OnArchive(ArchiveKind.Azure)]
    public async Task One_of_several_writers_of_a_name_wins_and_its_content_stays(ArchiveKind kind)
    {
        string address = NewAddress(kind);
        using IArchiveStore first = ArchiveStores.Open(address);
        using IArchiveStore second = ArchiveStores.Open(address);

        // The races run side by side, because SeaweedFS makes each loser wait a second for its lock.
        await Task.WhenAll(Enumerable.Range(0, 15).Select(async race =>
        {
            string name = $"race/{race}";
            bool[] won = await Task.WhenAll(Enumerable.Range(0, 3).Select(writer =>
                (writer % 2 == 0 ? first : second).TryCreateAsync(name, new[] { (byte)writer }, None)));

            int winner = Assert.Single(won.Index(), each => each.Item).Index;
            Assert.Equal(new byte[] { (byte)winner }, await first.ReadAsync(name, None));
        }));
    }

    [Theory, OnArchive(ArchiveKind.Folder), OnArchive(ArchiveKind.S3), OnArchive(ArchiveKind.Azure)]
    public async Task A_new_archive_has_no_objects(ArchiveKind kind)
    {
        using IArchiveStore store = ArchiveStores.Open(NewAddress(kind));

        Assert.Null(await store.ReadAsync("a/b", None));
        Assert.Empty(await store.ListAsync("", None));
        Assert.Empty(await store.ListAsync("a/", None));
        await store.DeleteAsync("a/b", None);
    }

    [Theory, OnArchive(ArchiveKind.Folder), OnArchive(ArchiveKind.S3), OnArchive(ArchiveKind.Azure)]
    public async Task A_list_has_the_names_below_its_folder_in_ordinal_order(ArchiveKind kind)
    {
        string address = NewAddress(kind);
        using IArchiveStore store = ArchiveStores.Open(address);
        using IArchiveStore sibling = ArchiveStores.Open(address.Insert(address.Split('?')[0].Length, "0"));
        string[] names = ["log-a/1", "log.b", "log/1-x", "log/1/deep/er", "log/10", "log/Z", "log/a", "log2/1"];
        await Task.WhenAll(names.Reverse().Select(name => store.TryCreateAsync(name, new byte[1], None)));
        await sibling.TryCreateAsync("log/2", new byte[1], None);

        Assert.Equal(names, await store.ListAsync("", None));
        Assert.Equal(names[2..^1], await store.ListAsync("log/", None));
        Assert.Equal(["log/1/deep/er"], await store.ListAsync("log/1/", None));
    }

    [Theory, OnArchive(ArchiveKind.Folder), OnArchive(ArchiveKind.S3), OnArchive(ArchiveKind.Azure)]
    public async Task A_list_goes_on_past_a_thousand_names(ArchiveKind kind)
    {
        using IArchiveStore store = ArchiveStores.Open(NewAddress(kind));
        string[] names = [.. Enumerable.Range(0, 1010).Select(number => $"log/{number / 300}/{number:D4}")];
        var few = new ParallelOptions { MaxDegreeOfParallelism = 8 };
        await Parallel.ForEachAsync(names, few, async (name, token) => Assert.True(await store.TryCreateAsync(name, default, token)));

        Assert.Equal(names, await store.ListAsync("log/", None));
    }

    [Theory, OnArchive(ArchiveKind.Folder), OnArchive(ArchiveKind.S3), OnArchive(ArchiveKind.Azure)]
    public async Task A_deleted_object_is_gone_and_its_name_is_free(ArchiveKind kind)
    {
        using IArchiveStore store = ArchiveStores.Open(NewAddress(kind));
        await store.TryCreateAsync("a/1", new byte[] { 1 }, None);
        await store.TryCreateAsync("a/2", new byte[] { 2 }, None);

        await store.DeleteAsync("a/1", None);
        await store.DeleteAsync("a/1", None);

        Assert.Null(await store.ReadAsync("a/1", None));
        Assert.Equal(["a/2"], await store.ListAsync("", None));
        Assert.True(await store.TryCreateAsync("a/1", new byte[] { 3 }, None));
        Assert.Equal(new byte[] { 3 }, await store.ReadAsync("a/1", None));
    }

    [Theory, OnArchive(ArchiveKind.Folder), OnArchive(ArchiveKind.S3), OnArchive(ArchiveKind.Azure)]
    public async Task The_largest_and_the_smallest_object_come_back_unchanged(ArchiveKind kind)
    {
        using IArchiveStore store = ArchiveStores.Open(NewAddress(kind));
        byte[] largest = new byte[16 * 1024 * 1024];
        new Random(1).NextBytes(largest);

        Assert.True(await store.TryCreateAsync("largest", largest, None));
        Assert.False(await store.TryCreateAsync("largest", new byte[largest.Length], None));
        Assert.True(await store.TryCreateAsync("empty", default, None));

        byte[]? read = await store.ReadAsync("largest", None);
        Assert.True(largest.AsSpan().SequenceEqual(read));
        Assert.Equal(Array.Empty<byte>(), await store.ReadAsync("empty", None));
    }

    [Theory, OnArchive(ArchiveKind.Folder), OnArchive(ArchiveKind.S3), OnArchive(ArchiveKind.Azure)]
    public async Task A_call_that_is_already_cancelled_does_nothing(ArchiveKind kind)
    {
        using IArchiveStore store = ArchiveStores.Open(NewAddress(kind));
        await store.TryCreateAsync("kept", new byte[1], None);
        var cancelled = new CancellationToken(canceled: true);

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => store.TryCreateAsync("new", new byte[1], cancelled));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => store.DeleteAsync("kept", cancelled));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => store.ReadAsync("kept", cancelled));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => store.ListAsync("", cancelled));

        Assert.Equal(["kept"], await store.ListAsync("", None));
    }

    [Theory, OnArchive(ArchiveKind.S3), OnArchive(ArchiveKind.Azure)]
    public async Task A_wrong_key_fails_every_call_and_is_not_shown(ArchiveKind kind)
    {
        using IArchiveStore store = RemoteStores.OpenWithMadeUpKey(kind, TestArchives.EndpointOf(kind)!);

        await RemoteStores.AssertEveryCallFailsAsync(store, "answered 403");
    }

    [Theory, OnArchive(ArchiveKind.S3), OnArchive(ArchiveKind.Azure)]
    public async Task A_missing_bucket_fails_every_call_and_is_named(ArchiveKind kind)
    {
        using IArchiveStore store = ArchiveStores.Open(NewAddress(kind).Replace($"//{TestArchives.Bucket}/", "//missing/", StringComparison.Ordinal));

        await RemoteStores.AssertEveryCallFailsAsync(store, "'missing' does not exist");
    }

    private string NewAddress(ArchiveKind kind) => TestArchives.NewAddress(kind, _folder.FullName);
}
