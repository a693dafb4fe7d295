using ActorPhysics.Nodes.Storage;

namespace ActorPhysics.Hosts.Tests;

public sealed class DamagedFilesTests : IDisposable
{
    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("damaged-files");
    private readonly SetClock _time = new();
    private string _store = "data/store/bank-1";

    private string[] Parts => ["data/events", "data/snapshots", _store];

    [Theory]
    [InlineData("data/store/bank-1")]
    [InlineData("volume/bank-1")]
    public void A_crash_at_any_step_leaves_all_old_files_in_place_or_only_the_new_log(string store)
    {
        _store = store;
        HashSet<string> outcomes = [];
        Exception? crash;
        int steps = 0;
        do
        {
            _root.Delete(recursive: true);
            Fill();
            crash = Record.Exception(() => Replace(new CrashingDisk(steps++)));
            Assert.True(crash is null or OperationCanceledException, $"{crash}");

            FilesOn(new CrashingDisk()).Finish();
            outcomes.Add(InPlace());
            Assert.Equal(3, OldFiles());
            Replace(new CrashingDisk());
            Assert.Equal("new", InPlace());
        }
        while (crash is not null);

        Assert.Equal(["new", "old old old"], outcomes.Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData("data/store/bank-1", 6)]
    [InlineData("volume/bank-1", 6)]
    [InlineData("volume/bank-1", -1)]
    public async Task They_are_deleted_when_their_time_is_over_or_the_clock_went_back(string store, int hours)
    {
        _store = store;
        TimeSpan age = TimeSpan.FromHours(6);
        Fill();
        Replace(new CrashingDisk());
        DamagedFiles restarted = FilesOn(new CrashingDisk());
        restarted.Finish();
        Assert.Contains("are kept until", restarted.Scrub(age), StringComparison.Ordinal);

        _time.Now += TimeSpan.FromHours(hours);
        await HostCluster.UntilAsync(() => Task.FromResult(restarted.Scrub(age) is null));

        Assert.Equal((0, "new"), (OldFiles(), InPlace()));
    }

    [Theory]
    [InlineData(long.MaxValue, 9)]
    [InlineData(0, 3)]
    public void Three_repairs_are_kept_and_only_their_logs_if_room_is_short(long room, int files)
    {
        for (int repair = 0; repair < 5; repair++)
        {
            Fill();
            Replace(new CrashingDisk(room: room));
        }

        Assert.Equal(files, OldFiles());
    }

    [Fact]
    public void The_reserve_makes_room_for_the_new_log()
    {
        Fill();
        Write(PathOf("data/events"), "reserve");

        FilesOn(new CrashingDisk(room: 0)).Replace(folder =>
        {
            Assert.Empty(_root.GetFiles("reserve", SearchOption.AllDirectories));
            Write(folder, "new");
        });

        Assert.Equal("new", InPlace());
    }

    public void Dispose() => _root.Delete(recursive: true);

    private static void Write(string folder, string name) => File.WriteAllText(Path.Combine(Directory.CreateDirectory(folder).FullName, name), name);

    private string PathOf(string part) => Path.GetFullPath(part, _root.FullName);

    private DamagedFiles FilesOn(IDisk disk) => new(disk, PathOf("data"), PathOf(_store), _time);

    private void Replace(IDisk disk) => FilesOn(disk).Replace(folder =>
    {
        disk.CreateFolder(folder);
        Write(folder, "new");
    });

    private void Fill()
    {
        Write(PathOf("data"), DataFolder.OwnerName);
        Array.ForEach(Parts, part => Write(PathOf(part), "old"));
    }

    private string InPlace() =>
        string.Join(' ', Parts.Select(PathOf).Where(Directory.Exists).SelectMany(part => Directory.GetFiles(part)).Select(File.ReadAllText));

    private int OldFiles() => _root.GetFiles("old", SearchOption.AllDirectories).Length;

    private sealed class SetClock : TimeProvider
    {
        public DateTimeOffset Now { get; set; } = DateTimeOffset.UnixEpoch;

        public override DateTimeOffset GetUtcNow() => Now;
    }

    /// <summary>Syncs nothing, and ends the caller after so many steps.</summary>
    private sealed class CrashingDisk(int steps = int.MaxValue, long room = long.MaxValue) : IDisk
    {
        public void SyncFolder(string folder)
        {
            if (steps-- == 0)
            {
                throw new OperationCanceledException();
            }
        }

        public void CreateFolder(string path) => SyncFolder(Directory.CreateDirectory(path).FullName);
        public long AvailableBytes(string folder) => room;
        public bool Exists(string path) => File.Exists(path);
        public void Delete(string path) => File.Delete(path);
        public IDiskFile Open(string path, DiskAccess access) => throw new NotSupportedException();
        public IReadOnlyList<string> List(string folder) => throw new NotSupportedException();
        public void Rename(string path, string newPath) => throw new NotSupportedException();
        public IDisposable Lock(string path) => throw new NotSupportedException();
    }
}
