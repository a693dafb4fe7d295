using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Backup.Restore;
using ActorPhysics.Nodes.Backup.Stores;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Wire.Backup;
using Google.Protobuf;
using ArchivedBytes = ActorPhysics.Wire.Protos.ArchivedBytes;
using ArchivedLog = ActorPhysics.Wire.Protos.ArchivedLog;

namespace ActorPhysics.Hosting.Tests.Archive;

/// <summary>Archives of one group, whose index is the time in seconds.</summary>
public abstract class WrittenArchive : IDisposable
{
    private ulong _since = 1;

    // Which history is being written: the cluster, and the index from which it is a copy's.
    private ulong _lineage = 1;
    private ulong _forkedAt = ulong.MaxValue;

    private protected DirectoryInfo Folder { get; } = Directory.CreateTempSubdirectory("archive-");

    private protected ulong Points { get; set; }

    private protected RestorePoint? Last { get; set; }

    /// <summary>Whether objects name what they continue.</summary>
    private protected bool IsLinked { get; set; } = true;

    private protected BackupKeys Keys { get; set; } = BackupKeys.None;

    private protected ArchiveObjects Objects => new(ArchiveStores.Open(Folder.FullName), CancellationToken.None) { Keys = Keys };

    public void Dispose()
    {
        Folder.Delete(recursive: true);
        GC.SuppressFinalize(this);
    }

    private protected static LogTime At(int seconds) => new((ulong)seconds * 1000);

    /// <summary>The epoch of an entry without commands is its hash too.</summary>
    private ulong EpochAt(int index) => (ulong)index < _forkedAt ? 1UL : 2UL;

    private protected BackupManifest ManifestAt(int seconds)
    {
        var group = new BackupGroup(new GroupId(1), "main", "kv", default, default)
        {
            Index = new LogIndex((ulong)seconds),
            EntryHash = EpochAt(seconds),
            Lineage = _lineage,
        };
        return new("shop", default, [group]) { TakenAt = At(seconds) };
    }

    private protected RestoreChoice Find(int? seconds) => new ArchiveReader(Objects).Find(seconds is { } time ? At(time) : null);

    private protected void AssertRefused(int seconds, params string[] parts)
    {
        string message = Assert.Throws<InvalidDataException>(() => Find(seconds)).Message;
        Assert.All(parts, part => Assert.Contains(part, message, StringComparison.Ordinal));
    }

    private protected async Task WriteUsualAsync()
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
    private protected async Task WriteWithStrangerAsync(string name, ulong lineage = 1, ulong forkedAt = ulong.MaxValue)
    {
        await WriteAsync(lineage, forkedAt, keeps: _ => false);
        await WriteAsync(1, ulong.MaxValue, keeps: each => each == name || each.StartsWith(ArchiveNames.Parts, StringComparison.Ordinal));

        async Task WriteAsync(ulong cluster, ulong fork, Func<string, bool> keeps)
        {
            await Task.WhenAll((await Objects.ListAsync("")).Where(each => !keeps(each)).Select(Objects.DeleteAsync));
            Points = 0;
            Last = null;
            _lineage = cluster;
            _forkedAt = fork;
            await Objects.TryCreateAsync(ArchiveNames.Owner, ArchiveOwners.Of(ManifestAt(1)));
            await WriteUsualAsync();
        }
    }

    private ArchivedBytes LogsThrough(int last)
    {
        var log = new ArchivedLog { Group = 1 };
        for (int index = (int)(Last?.Manifest.Groups[0].Index.Value ?? 0) + 1; index <= last; index++)
        {
            log.Entries.Add(new ArchivedLog.Types.Entry { Index = (ulong)index, LeaderEpoch = EpochAt(index) });
        }

        byte[] framed = [.. BitConverter.GetBytes(log.CalculateSize()), .. log.ToByteArray()];
        return new ArchivedBytes { Tail = ByteString.CopyFrom(framed), Length = framed.Length };
    }

    private protected Task<bool> PointAsync(int seconds, bool isBreak = false)
    {
        Points++;
        _since = isBreak ? Points : _since;
        ulong previous = IsLinked ? Last?.Id ?? 0 : 0;
        Last = new RestorePoint(Points, ManifestAt(seconds), _since, LogsThrough(seconds), Gaps: []) { Previous = previous };
        return Objects.TryCreateAsync(ArchiveNames.Point(Points), Last.ToMessage());
    }

    private protected async Task BaseAsync(int seconds, BaseName? full = null)
    {
        ulong id = (ulong)seconds * _lineage * EpochAt(seconds);
        await using var file = new PartWriter(Objects, ArchiveNames.PartFolder(Points, id), partBytes: 64, Client.ClientRuntime.Default);
        using var writer = new BackupWriter(file, CancellationToken.None);
        await writer.BeginAsync(ManifestAt(seconds));
        await writer.WriteChunkAsync(new byte[200]);
        await writer.WriteChunkAsync(default);
        await writer.CompleteAsync();
        ArchivedBytes stored = file.Describe();
        stored.FullBase = full?.ToString() ?? "";
        stored.Link = IsLinked ? new() { Previous = Last!.Id } : null;
        await Objects.TryCreateAsync(new BaseName(Points, At(seconds)).ToString(), stored);
    }

    private protected void Damage(string name, string how)
    {
        string path = Path.Combine(Folder.FullName, name);
        byte[] bytes = File.ReadAllBytes(how == "swap" ? Path.Combine(Folder.FullName, ArchiveNames.Point(2)) : path);
        bytes[20] ^= (byte)(how == "flip" ? 1 : 0);
        File.Delete(path);
        if (how != "delete")
        {
            File.WriteAllBytes(path, how == "cut" ? bytes[..10] : bytes);
        }
    }
}
