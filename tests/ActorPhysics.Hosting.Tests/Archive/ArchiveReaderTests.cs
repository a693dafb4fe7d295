using ActorPhysics.Client.Tests.Fakes;
using ActorPhysics.Nodes.Backup;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Backup.Restore;
using ActorPhysics.Nodes.Backup.Upkeep;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Wire.Backup;
using ArchivedBytes = ActorPhysics.Wire.Protos.ArchivedBytes;

namespace ActorPhysics.Hosting.Tests.Archive;

public sealed class ArchiveReaderTests : WrittenArchive
{
    [Theory]
    [InlineData(11, 11)]
    [InlineData(19, 11)]
    [InlineData(20, 20)]
    [InlineData(34, 30)]
    [InlineData(36, 35)]
    [InlineData(100, 50)]
    [InlineData(null, 50)]
    public async Task A_time_gives_the_last_point_or_base_at_or_before_it(int? asked, int found)
    {
        await WriteUsualAsync();

        Assert.Equal(At(found), Find(asked).Manifest.TakenAt);
    }

    [Theory]
    [InlineData(10, "begins at 1970-01-01T00:00:11.000Z")]
    [InlineData(171, "or after its end. The latest whole point before it is 1970-01-01T00:00:50.000Z")]
    public async Task A_time_outside_the_archive_is_refused(int asked, string reason)
    {
        await WriteUsualAsync();

        AssertRefused(asked, reason);
    }

    [Theory]
    [InlineData("delete", "is missing")]
    [InlineData("flip", "is damaged")]
    [InlineData("cut", "is damaged")]
    [InlineData("swap", "is damaged")]
    public async Task A_bad_point_is_named_with_the_latest_whole_one(string damage, string reason)
    {
        await WriteUsualAsync();
        Damage(ArchiveNames.Point(3), damage);

        AssertRefused(33, $"'points/000000/0000000003' {reason}", "before it is 1970-01-01T00:00:20.000Z");
        Assert.Equal((At(20), At(50)), (Find(20).Manifest.TakenAt, Find(null).Manifest.TakenAt));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_point_of_another_cluster_is_named_and_spares_the_times_that_do_not_need_it(bool isLinked)
    {
        IsLinked = isLinked;
        await WriteWithStrangerAsync(ArchiveNames.Point(3), lineage: 2);

        AssertRefused(33, "'points/000000/0000000003' is from another cluster", "before it is 1970-01-01T00:00:20.000Z");
        AssertRefused(25, "is from another cluster");
        Assert.Equal((At(20), At(50)), (Find(20).Manifest.TakenAt, Find(null).Manifest.TakenAt));
    }

    [Theory]
    [InlineData(30)]
    [InlineData(33)]
    public async Task The_first_point_of_a_copy_is_found_out_by_the_point_after_it(int asked)
    {
        await WriteWithStrangerAsync(ArchiveNames.Point(3), forkedAt: 25);

        AssertRefused(asked, "does not continue 'points/000000/0000000003'", "before it is 1970-01-01T00:00:20.000Z");
    }

    [Theory]
    [InlineData(true, 2)]
    [InlineData(false, 2)]
    [InlineData(true, 1)]
    [InlineData(false, 1)]
    public async Task An_older_base_stands_in_for_one_of_another_history(bool isLinked, ulong lineage)
    {
        IsLinked = isLinked;
        string name = new BaseName(3, At(35)).ToString();
        await WriteWithStrangerAsync(name, lineage, forkedAt: 33);

        RestoreChoice choice = Find(null);
        Assert.Equal((At(11), At(50)), (choice.Base.TakenAt, choice.Manifest.TakenAt));
        AssertRefused(35, name);
    }

    [Fact]
    public void A_config_group_that_cannot_be_decoded_is_not_taken_for_an_empty_one()
    {
        BackupManifest manifest = ManifestAt(1);
        manifest = manifest with { Groups = [manifest.Groups[0] with { Machine = ConfigMachine.Name }] };
        var backup = new BackupSections("monday", manifest, _ => new MemoryStream(new byte[200]));

        Assert.Contains("config group", Assert.Throws<InvalidDataException>(() => BackupContents.Read(backup)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Points_without_links_must_have_all_entries_between_their_cuts()
    {
        IsLinked = false;
        await WriteUsualAsync();
        Last = Last! with { Manifest = ManifestAt(52) };
        await PointAsync(60);

        AssertRefused(60, "'points/000000/0000000006' does not continue");
    }

    [Fact]
    public async Task An_archive_whose_writers_link_their_points_or_not_by_turns_is_whole()
    {
        IsLinked = false;
        await WriteUsualAsync();
        foreach (int seconds in (int[])[60, 70, 80])
        {
            IsLinked = !IsLinked;
            await PointAsync(seconds);
        }

        Assert.Equal(At(80), Find(null).Manifest.TakenAt);
    }

    [Fact]
    public async Task A_point_that_is_replaced_after_the_choice_is_not_fetched()
    {
        await WriteUsualAsync();
        RestoreChoice choice = Find(null);
        await WriteWithStrangerAsync(ArchiveNames.Point(5), forkedAt: 45);

        using var spool = new GroupSpool(new MemoryStream());
        Assert.Throws<InvalidDataException>(() => new ArchiveReader(Objects).Fetch(choice, spool));
    }

    [Fact]
    public async Task An_older_base_stands_in_for_a_damaged_one()
    {
        await WriteUsualAsync();
        Damage("parts/0000000003-0000000000000023/000000", "flip");

        RestoreChoice choice = Find(null);
        Assert.Equal((At(11), At(50)), (choice.Base.TakenAt, choice.Manifest.TakenAt));
        Assert.Contains("parts/0000000003", Assert.Single(choice.Warnings), StringComparison.Ordinal);
        AssertRefused(36, "parts/0000000003", "before it is 1970-01-01T00:00:30.000Z");
    }

    [Fact]
    public async Task No_restore_crosses_a_break_or_hides_a_gap()
    {
        await WriteUsualAsync();
        await PointAsync(600, isBreak: true);
        await PointAsync(610);

        RestoreChoice latest = Find(null);
        Assert.Equal(At(50), latest.Manifest.TakenAt);
        Assert.Contains("need another base", Assert.Single(latest.Warnings), StringComparison.Ordinal);

        await BaseAsync(615);
        await PointAsync(620);
        AssertRefused(612, "in a gap", "before it is 1970-01-01T00:00:50.000Z");
        Assert.Equal(At(620), Find(null).Manifest.TakenAt);
    }

    [Fact]
    public async Task A_point_that_was_cut_before_the_base_is_passed_over()
    {
        await PointAsync(10);
        await BaseAsync(25);
        await PointAsync(20);

        Assert.Equal(At(25), Find(null).Manifest.TakenAt);
    }

    [Fact]
    public async Task A_clock_that_was_set_back_hides_no_earlier_time_and_a_time_that_came_twice_is_named()
    {
        await PointAsync(1000);
        await BaseAsync(1001);
        await PointAsync(1010);
        ArchiveTail tail = await ArchiveTail.ReadAsync(Objects);
        RestorePoint back = tail.Next(ManifestAt(5), new ArchivedBytes(), obstacle: null, trouble: null);
        await Objects.TryCreateAsync(ArchiveNames.Point(++Points), back.ToMessage());
        await BaseAsync(6);

        RestoreChoice earlier = Find(1010);
        Assert.Equal((At(1010), At(6)), (earlier.Manifest.TakenAt, Find(null).Manifest.TakenAt));
        Assert.Contains("The clock was set back", Assert.Single(earlier.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public void A_clock_that_jumps_a_year_ahead_costs_a_busy_archive_one_base_interval()
    {
        BaseName[] hourly = [.. Enumerable.Range(1, 7 * 24).Select(hour => new BaseName((ulong)hour, At(hour * 3600)))];
        var policy = new ArchivePolicy(TimeSpan.FromSeconds(4), BaseInterval: TimeSpan.FromDays(1), Retention: TimeSpan.FromDays(7));

        Assert.Equal(23, ArchiveRetention.CountExpired(hourly, At(400 * 24 * 3600), policy));
    }

    [Fact]
    public async Task The_last_point_is_found_across_folders()
    {
        Points = ArchiveNames.PointsPerFolder - 2;
        await PointAsync(10);
        await BaseAsync(11);
        await PointAsync(20);
        await PointAsync(30);

        Assert.Equal(At(30), Find(null).Manifest.TakenAt);
    }

    [Theory]
    [InlineData(54, 11)]
    [InlineData(55, 35)]
    [InlineData(1_000_000, 35)]
    public async Task Retention_keeps_the_whole_window_and_a_clock_that_jumps_ahead_takes_no_more(int now, int earliest)
    {
        await WriteUsualAsync();
        await BaseAsync(52);
        await PointAsync(53);
        await BaseAsync(54);

        var policy = new ArchivePolicy(TimeSpan.FromSeconds(1), BaseInterval: TimeSpan.FromSeconds(17), Retention: TimeSpan.FromSeconds(20));
        await new ArchivePruner(Objects, policy, new ManualClock()).PruneAsync(At(now));

        Assert.Equal((At(earliest), At(40)), (Find(earliest).Manifest.TakenAt, Find(41).Manifest.TakenAt));
        AssertRefused(earliest - 1, "begins at");
        Assert.Equal(earliest == 11, (await Objects.ListAsync("")).Any(name => ArchiveNames.PointOf(name) < 3));
    }

    [Theory]
    [InlineData("2027-01-31T14:05:00Z", "2027-01-31T14:05:00.000Z")]
    [InlineData("2027-01-31 15:05+01:00", "2027-01-31T14:05:00.000Z")]
    [InlineData("2027-01-31T14:05:00.123Z", "2027-01-31T14:05:00.123Z")]
    [InlineData("2027-01-31T14:05:00", null)]
    [InlineData("2027-01-31", null)]
    [InlineData("yesterday", null)]
    public void A_time_needs_its_zone(string text, string? meaning)
    {
        if (meaning is null)
        {
            Assert.Throws<ArgumentException>(() => ArchiveTime.Parse(text));
        }
        else
        {
            Assert.Equal(meaning, ArchiveTime.Text(ArchiveTime.Parse(text)!.Value));
        }
    }

    [Theory]
    [InlineData("old", "latest", null, "an empty archive of its own")]
    [InlineData("old", "latest", "old/", "an empty archive of its own")]
    [InlineData("old", "latest", "old/new", "an empty archive of its own")]
    [InlineData(null, "latest", "new", "need RestoreFrom")]
    [InlineData("s3://backups/shop", null, "new", "needs RestoreTo")]
    public void Settings_that_cannot_restore_say_what_is_missing(string? source, string? time, string? target, string remedy) => Assert.Contains(
        remedy, Assert.Throws<ArgumentException>(() => RestoreRequest.Of(source, time, isHeld: false, target)).Message, StringComparison.Ordinal);
}
