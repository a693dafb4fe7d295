using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Wire.Backup;
using Google.Protobuf;
using ArchivedBytes = ActorPhysics.Wire.Protos.ArchivedBytes;
using ArchivedLog = ActorPhysics.Wire.Protos.ArchivedLog;

namespace ActorPhysics.Hosting.Tests.Archive;

/// <summary>Archives of one group, whose index is the time in seconds.</summary>
public sealed class ArchiveReaderTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("archive-");
    private ulong _points;
    private ulong _since = 1;
    private RestorePoint? _last;

    // Which history is being written: the cluster, the index from which it is a copy's, and whether objects name what they continue.
    private ulong _lineage = 1;
    private ulong _forkedAt = ulong.MaxValue;
    private bool _isLinked = true;

    private ArchiveObjects Objects => new(ArchiveStores.Open(_folder.FullName), CancellationToken.None);

    public void Dispose() => _folder.Delete(recursive: true);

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
        _isLinked = isLinked;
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
        _isLinked = isLinked;
        string name = new BaseName(3, At(35)).ToString();
        await WriteWithStrangerAsync(name, lineage, forkedAt: 33);

        RestoreChoice choice = Find(null);
        Assert.Equal((At(11), At(50)), (choice.Base.TakenAt, choice.Manifest.TakenAt));
        AssertRefused(35, name);
    }

    [Fact]
    public async Task Points_without_links_must_have_all_entries_between_their_cuts()
    {
        _isLinked = false;
        await WriteUsualAsync();
        _last = _last! with { Manifest = ManifestAt(52) };
        await PointAsync(60);

        AssertRefused(60, "'points/000000/0000000006' does not continue");
    }

    [Fact]
    public async Task An_archive_whose_writers_link_their_points_or_not_by_turns_is_whole()
    {
        _isLinked = false;
        await WriteUsualAsync();
        foreach (int seconds in (int[])[60, 70, 80])
        {
            _isLinked = !_isLinked;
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
        await Objects.TryCreateAsync(ArchiveNames.Point(++_points), back.ToMessage());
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
        _points = ArchiveNames.PointsPerFolder - 2;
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
        await ArchiveRetention.PruneAsync(Objects, At(now), policy);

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

    private static LogTime At(int seconds) => new((ulong)seconds * 1000);

    /// <summary>The epoch of an entry without commands is its hash too.</summary>
    private ulong EpochAt(int index) => (ulong)index < _forkedAt ? 1UL : 2UL;

    private BackupManifest ManifestAt(int seconds)
    {
        var group = new BackupGroup(new GroupId(1), "main", "kv", default, default)
        {
            Index = new LogIndex((ulong)seconds),
            EntryHash = EpochAt(seconds),
            Lineage = _lineage,
        };
        return new("shop", default, [group]) { TakenAt = At(seconds) };
    }

    private RestoreChoice Find(int? seconds) => new ArchiveReader(Objects).Find(seconds is { } time ? At(time) : null);

    private void AssertRefused(int seconds, params string[] parts)
    {
        string message = Assert.Throws<InvalidDataException>(() => Find(seconds)).Message;
        Assert.All(parts, part => Assert.Contains(part, message, StringComparison.Ordinal));
    }

    private async Task WriteUsualAsync()
    {
        await PointAsync(10);
        await BaseAsync(11);
        await PointAsync(20);
        await PointAsync(30);
        await BaseAsync(35);
        await PointAsync(40);
        await PointAsync(50);
    }

    /// <summary>Writes the usual archive anew, with one object and its parts from another history.</summary>
    private async Task WriteWithStrangerAsync(string name, ulong lineage = 1, ulong forkedAt = ulong.MaxValue)
    {
        await WriteAsync(lineage, forkedAt, keeps: _ => false);
        await WriteAsync(1, ulong.MaxValue, keeps: each => each == name || each.StartsWith(ArchiveNames.Parts, StringComparison.Ordinal));

        async Task WriteAsync(ulong cluster, ulong fork, Func<string, bool> keeps)
        {
            await Task.WhenAll((await Objects.ListAsync("")).Where(each => !keeps(each)).Select(Objects.DeleteAsync));
            _points = 0;
            _last = null;
            _lineage = cluster;
            _forkedAt = fork;
            await Objects.TryCreateAsync(ArchiveNames.Owner, ArchiveOwners.Of(ManifestAt(1)));
            await WriteUsualAsync();
        }
    }

    private ArchivedBytes LogsThrough(int last)
    {
        var log = new ArchivedLog { Group = 1 };
        for (int index = (int)(_last?.Manifest.Groups[0].Index.Value ?? 0) + 1; index <= last; index++)
        {
            log.Entries.Add(new ArchivedLog.Types.Entry { Index = (ulong)index, LeaderEpoch = EpochAt(index) });
        }

        byte[] framed = [.. BitConverter.GetBytes(log.CalculateSize()), .. log.ToByteArray()];
        return new ArchivedBytes { Tail = ByteString.CopyFrom(framed), Length = framed.Length };
    }

    private Task<bool> PointAsync(int seconds, bool isBreak = false)
    {
        _points++;
        _since = isBreak ? _points : _since;
        ulong previous = _isLinked ? _last?.Id ?? 0 : 0;
        _last = new RestorePoint(_points, ManifestAt(seconds), _since, LogsThrough(seconds), Gaps: []) { Previous = previous };
        return Objects.TryCreateAsync(ArchiveNames.Point(_points), _last.ToMessage());
    }

    private async Task BaseAsync(int seconds)
    {
        ulong id = (ulong)seconds * _lineage * EpochAt(seconds);
        await using var file = new PartWriter(Objects, ArchiveNames.PartFolder(_points, id), partBytes: 64, Client.ClientRuntime.Default);
        using var writer = new BackupWriter(file, CancellationToken.None);
        await writer.BeginAsync(ManifestAt(seconds));
        await writer.WriteChunkAsync(new byte[200]);
        await writer.WriteChunkAsync(default);
        await writer.CompleteAsync();
        ArchivedBytes stored = file.Describe();
        stored.Link = _isLinked ? new() { Previous = _last!.Id } : null;
        await Objects.TryCreateAsync(new BaseName(_points, At(seconds)).ToString(), stored);
    }

    private void Damage(string name, string how)
    {
        string path = Path.Combine(_folder.FullName, name);
        byte[] bytes = File.ReadAllBytes(how == "swap" ? Path.Combine(_folder.FullName, ArchiveNames.Point(2)) : path);
        bytes[20] ^= (byte)(how == "flip" ? 1 : 0);
        File.Delete(path);
        if (how != "delete")
        {
            File.WriteAllBytes(path, how == "cut" ? bytes[..10] : bytes);
        }
    }
}
