using ActorPhysics.Client.Tests.Fakes;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Backup.Stores;
using ActorPhysics.Nodes.Backup.Upkeep;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;

namespace ActorPhysics.Hosting.Tests.Archive;

public sealed class ArchiveUpkeepTests : WrittenArchive
{
    private const string PartOfSecondBase = "parts/0000000003-0000000000000023/000001";

    private readonly ManualClock _clock = new();

    [Theory]
    [InlineData("flip")]
    [InlineData("delete")]
    public async Task The_last_whole_base_stays_although_it_has_expired(string damage)
    {
        await WriteUsualAsync();
        Damage(PartOfSecondBase, damage);

        await PrunerOf(retentionSeconds: 1).PruneAsync(At(60));

        Assert.Equal((At(11), At(50)), (Find(null).Base.TakenAt, Find(null).Manifest.TakenAt));
    }

    [Fact]
    public async Task Bases_expire_while_no_new_one_is_stored_but_not_by_a_jump_of_the_clock()
    {
        await WriteUsualAsync();
        ArchivePruner pruner = PrunerOf(retentionSeconds: 100);

        await pruner.PruneAsync(At(1000));
        Assert.Equal(2, (await Objects.ListBasesAsync()).Count);

        _clock.Advance(TimeSpan.FromSeconds(100));
        await pruner.PruneAsync(At(1100));
        Assert.Equal(At(35), Assert.Single(await Objects.ListBasesAsync()).TakenAt);
    }

    [Fact]
    public async Task Only_an_upload_that_nothing_names_and_that_stands_still_is_deleted()
    {
        await WriteUsualAsync();
        string[] folders = [.. new ulong[] { 3, 7, 5, 5, 6 }.Select((number, id) => ArchiveNames.PartFolder(number, (ulong)id))];
        await Task.WhenAll(folders.Select(folder => Objects.TryCreateAsync(ArchiveNames.Part(folder, 0), "part"u8)));
        await Objects.TryCreateAsync(ArchiveNames.Point(6), (Last! with { Logs = new() { Folder = folders[4], Parts = 1 } }).ToMessage());
        IReadOnlyList<string> before = await Objects.ListAsync("");
        ArchivePruner pruner = PrunerOf(retentionSeconds: 100_000);

        await pruner.PruneAsync(At(60), ownUpload: folders[2]);
        Assert.Equal(before, await Objects.ListAsync(""));

        _clock.Advance(TimeSpan.FromMinutes(15));
        await Objects.TryCreateAsync(ArchiveNames.Part(folders[3], 1), "part"u8);
        await pruner.PruneAsync(At(960), ownUpload: folders[2]);
        Assert.Equal([$"{folders[0]}000000", $"{folders[1]}000000"], before.Except(await Objects.ListAsync("")));
    }

    [Fact]
    public async Task A_check_finds_the_damage_of_every_object_that_a_restore_misses()
    {
        await WriteUsualAsync();
        Assert.Empty((await CheckAsync()).Damage.Findings);

        // No restore needs the point before the first base.
        foreach (string name in (await Objects.ListAsync("")).Where(name => ArchiveNames.HoldsData(name) && name != ArchiveNames.Point(1)))
        {
            string path = Path.Combine(Folder.FullName, name);
            byte[] whole = await File.ReadAllBytesAsync(path);
            Damage(name, "flip");
            Assert.Contains($"'{name}' is damaged", Assert.Single((await CheckAsync()).Damage.Findings), StringComparison.Ordinal);
            await File.WriteAllBytesAsync(path, whole);
        }

        Assert.Equal(2, (await Objects.ListAsync(ArchiveNames.Checks)).Count);
    }

    [Fact]
    public async Task A_damaged_point_breaks_the_times_up_to_the_next_base_until_it_is_pruned()
    {
        await WriteUsualAsync();
        Damage(ArchiveNames.Point(3), "delete");

        ArchiveTail tail = await CheckAsync();
        Assert.True(tail.HasBase);
        Assert.Matches("between .*:20.000Z and .*:35.000Z", Assert.Single(tail.Damage.Findings));

        await PrunerOf(retentionSeconds: 1).PruneAsync(At(60));
        Assert.Empty((await ArchiveTail.ReadAsync(Objects)).Damage.Findings);
    }

    [Fact]
    public async Task No_time_is_claimed_that_a_damaged_point_or_base_has_broken()
    {
        await WriteUsualAsync();
        await PointAsync(55);
        Damage(ArchiveNames.Point(5), "flip");
        Damage("parts/0000000001-000000000000000b/000000", "flip");

        ArchiveTail tail = await CheckAsync();

        Assert.Equal((false, At(35), At(40)), (tail.HasBase, tail.Bases[0].TakenAt, tail.Restorable));
    }

    [Theory]
    [InlineData(2, "is from another cluster")]
    [InlineData(1, "does not continue")]
    public async Task A_check_finds_a_point_of_another_history(ulong lineage, string reason)
    {
        await WriteWithStrangerAsync(ArchiveNames.Point(4), lineage, forkedAt: 38);

        Assert.Contains(reason, Assert.Single((await CheckAsync()).Damage.Findings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_check_holds_the_first_point_after_a_base_to_that_base()
    {
        await WriteWithStrangerAsync(ArchiveNames.Point(4), forkedAt: 25);

        string finding = Assert.Single((await CheckAsync()).Damage.Findings);
        Assert.Contains($"'{ArchiveNames.Point(4)}' does not continue", finding, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_parts_of_a_lost_point_are_no_unfinished_upload()
    {
        await WriteUsualAsync();
        await Objects.TryCreateAsync(ArchiveNames.Part(ArchiveNames.PartFolder(4, 1), 0), "part"u8);
        Damage(ArchiveNames.Point(4), "delete");

        Assert.Empty(await new UnfinishedUploads(Objects).FindAsync(from: 0));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task What_has_expired_after_a_full_base_goes_and_that_base_goes_with_its_last_differential(bool isFull)
    {
        var full = new BaseName(3, At(35));
        await WriteUsualAsync();
        await BaseAsync(55, full);
        await PointAsync(60);
        await BaseAsync(65, full);
        using var store = new RecordingStore(Folder.FullName) { IsFull = isFull };
        ArchivePruner pruner = PrunerOf(retentionSeconds: 1, store);

        // The later rounds would delete the full base's parts if they passed for an unfinished upload.
        for (int round = 0; round < 3; round++)
        {
            await pruner.PruneAsync(At(70));
            _clock.Advance(TimeSpan.FromMinutes(15));
        }

        Assert.Equal([3UL, 6UL], (await Objects.ListAsync("")).Select(ArchiveNames.PointOf).OfType<ulong>().Distinct());
        ArchiveTail tail = await CheckAsync();
        Assert.Empty(tail.Damage.Findings);
        Assert.Equal((At(65), At(35)), (tail.Bases[0].TakenAt, tail.OldestStored));
        AssertRefused(50, "begins at");

        await PointAsync(80);
        await BaseAsync(85);
        await pruner.PruneAsync(At(90));
        Assert.Single(await Objects.ListAsync(ArchiveNames.Bases));
        Assert.Equal(7UL, (await Objects.ListAsync("")).Min(ArchiveNames.PointOf));
    }

    [Fact]
    public async Task Only_the_damaged_part_of_a_base_is_read_again_until_it_is_whole()
    {
        await WriteUsualAsync();
        Damage(PartOfSecondBase, "flip");
        using var store = new RecordingStore(Folder.FullName);
        ArchivePruner pruner = PrunerOf(retentionSeconds: 1, store);
        await pruner.PruneAsync(At(60));
        store.Reads.Clear();

        await pruner.PruneAsync(At(60));
        Assert.Equal([PartOfSecondBase], store.Reads.Where(name => name.StartsWith(ArchiveNames.Parts, StringComparison.Ordinal)));

        Damage(PartOfSecondBase, "flip");
        await pruner.PruneAsync(At(60));
        Assert.Single(await Objects.ListBasesAsync());
    }

    [Fact]
    public async Task A_newest_base_that_lacks_a_part_is_a_finding_without_a_check()
    {
        await WriteUsualAsync();
        Damage(PartOfSecondBase, "delete");

        Assert.Matches("The base of .*:35.000Z cannot be used", Assert.Single((await ArchiveTail.ReadAsync(Objects)).Damage.Findings));
    }

    private ArchivePruner PrunerOf(int retentionSeconds, IArchiveStore? store = null) => new(
        store is null ? Objects : new ArchiveObjects(store, CancellationToken.None),
        new ArchivePolicy(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(30), TimeSpan.FromSeconds(retentionSeconds)),
        _clock);

    private async Task<ArchiveTail> CheckAsync()
    {
        await ArchiveDamage.StoreReportAsync(Objects, await (await ArchiveCheck.OpenAsync(Objects)).RunAsync(At(60)));
        return await ArchiveTail.ReadAsync(Objects);
    }
}
