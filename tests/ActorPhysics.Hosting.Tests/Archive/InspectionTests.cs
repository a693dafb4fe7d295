using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Backup.Upkeep;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Nodes.Scrubbing;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using ArchivedLog = ActorPhysics.Wire.Protos.ArchivedLog;

namespace ActorPhysics.Hosting.Tests.Archive;

/// <summary>What a scrub finds in an archive after an erasure in second 15.</summary>
public sealed class InspectionTests : WrittenArchive
{
    [Fact]
    public async Task Old_objects_count_until_the_last_one_is_pruned()
    {
        await WriteUsualAsync();
        await Objects.DeleteAsync(new BaseName(1, At(11)).ToString());
        Assert.NotEqual(0, (await InspectAsync()).OldObjects);

        await PruneAsync();
        Assert.Equal(new ArchiveFindings(), await InspectAsync());
    }

    [Fact]
    public async Task A_late_point_with_entries_from_before_the_erasure_is_old()
    {
        await WriteUsualAsync();
        await PruneAsync();
        var entry = new ArchivedLog.Types.Entry { TimeMs = At(14).UnixMilliseconds, Commands = ByteString.Empty };
        var log = ByteString.CopyFrom(BackupState.Frame(new ArchivedLog { Entries = { entry } }));
        RestorePoint late = await Objects.ReadPointAsync(3) with { Logs = new() { Tail = log, Length = log.Length } };
        await Objects.DeleteAsync(ArchiveNames.Point(3));
        await Objects.TryCreateAsync(ArchiveNames.Point(3), late.ToMessage());

        Assert.NotEqual(0, (await InspectAsync()).OldObjects);
    }

    [Theory]
    [InlineData("_partial/1.partial", "temporary files")]
    [InlineData("bases/.nfs0001", "temporary files")]
    [InlineData("points/000000/0000000002.tmp", "foreign objects")]
    [InlineData("points/000000/0000000002~", "foreign objects")]
    public async Task A_file_that_no_pruning_deletes_is_named(string name, string kind)
    {
        await WriteUsualAsync();
        await PruneAsync();
        await File.WriteAllTextAsync(Path.Combine(Folder.FullName, name), "secret");

        Assert.Equal([$"{kind}: 1, such as '{name}'"], (await InspectAsync()).Remnants);
    }

    [Fact]
    public async Task A_folder_that_is_not_mounted_is_in_doubt() => Assert.Single((await InspectAsync()).Doubts);

    [Fact]
    public async Task A_store_that_knows_nothing_of_remnants_is_in_doubt()
    {
        await WriteUsualAsync();
        using var store = new RecordingStore(Folder.FullName);

        ArchiveFindings found = await new ArchiveInspection(new ArchiveObjects(store, CancellationToken.None), At(15)).RunAsync();

        Assert.Contains("cannot tell", Assert.Single(found.Doubts), StringComparison.Ordinal);
    }

    private Task<ArchiveFindings> InspectAsync() => new ArchiveInspection(Objects, At(15)).RunAsync();

    private async Task PruneAsync()
    {
        List<BaseName> bases = await Objects.ListBasesAsync();
        await ArchiveRetention.DeleteOldestAsync(Objects, bases, bases.Count - 1);
    }
}
