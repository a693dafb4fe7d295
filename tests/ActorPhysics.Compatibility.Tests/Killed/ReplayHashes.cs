using System.IO.Compression;
using System.Security.Cryptography;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Compatibility.Tests.Service;
using ActorPhysics.Compatibility.Tests.Work;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Backup.Restore;
using ActorPhysics.Nodes.Backup.Stores;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Compatibility.Tests.Killed;

/// <summary>
/// Replays the archives of the data sets without a node, and hashes the whole state of each shard of entities.
/// </summary>
internal static class ReplayHashes
{
    public const string FileName = "replay-hashes.txt";

    // A state's bytes name the newest version of the machine that the build knows. They end with two checksums, which
    // cover that number.
    private const int BuildVersionOffset = 56;
    private const int TrailerBytes = 20;

    /// <summary>The data sets that have an archive, such as <c>0.5.0/template-work</c>.</summary>
    public static IEnumerable<string> SetsIn(string releases) =>
        Directory.EnumerateFiles(releases, "*.zip", SearchOption.AllDirectories)
            .Where(HasArchive)
            .Select(zip => $"{Directory.GetParent(zip)!.Name}/{Path.GetFileNameWithoutExtension(zip)}")
            .Order(StringComparer.Ordinal);

    /// <summary>
    /// One line for each state that a shard has at a restore point: the set, the group, the log index and the hash.
    /// </summary>
    public static string[] Of(string releases, string set)
    {
        string folder = Directory.CreateTempSubdirectory("actorphysics-replay-").FullName;
        try
        {
            ZipFile.ExtractToDirectory(Path.Combine(releases, $"{set}.zip"), folder);
            using var key = new ArchiveKey();
            using IArchiveStore store = ArchiveStores.Open(TemplateService.ArchiveIn(folder));
            bool isWork = set.EndsWith("-work", StringComparison.Ordinal);
            BackupKeys keys = isWork ? BackupKeys.Load(key.KeyFile) : BackupKeys.None;
            var archive = new ArchiveObjects(store, CancellationToken.None) { Keys = keys };
            var reader = new ArchiveReader(archive);

            // Each replay of unfinished work reads its ballast, so only the last point is taken.
            IEnumerable<LogTime?> times = isWork ? [null] : TimesOfPoints(archive, reader.Find(time: null));
            IEnumerable<string> states = times.SelectMany(time => HashShards(reader, time));
            return [.. states.Distinct(StringComparer.Ordinal).Select(state => $"{set} {state}")];
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    private static bool HasArchive(string zip)
    {
        using ZipArchive files = ZipFile.OpenRead(zip);
        return files.Entries.Any(file => file.FullName.StartsWith("archive/", StringComparison.Ordinal));
    }

    private static IEnumerable<LogTime?> TimesOfPoints(ArchiveObjects archive, RestoreChoice latest)
    {
        for (ulong point = latest.Base.After + 1; point <= latest.Point; point++)
        {
            LogTime time = archive.ReadPointAsync(point).GetAwaiter().GetResult().Time;
            if (time >= latest.Base.TakenAt)
            {
                yield return time;
            }
        }
    }

    private static IEnumerable<string> HashShards(ArchiveReader reader, LogTime? time)
    {
        var machines = StateMachineRegistry.WithBuiltIns();
        Bank.Register(machines);
        StateMachineDefinition entities = machines.Find(WorkNode.Space, keys: null, out string? complaint)
            ?? throw new InvalidOperationException(complaint);
        RestoreChoice choice = reader.Find(time);
        using var spool = GroupSpool.In(folder: null);
        reader.Fetch(choice, spool);
        foreach (BackupGroup group in choice.Manifest.Groups)
        {
            using Stream section = spool.OpenRead(group.Id);
            if (BackupState.PeekMachine(section) == entities.Name)
            {
                yield return $"{group.Id.Value} {group.Index.Value} {Hash(BackupState.Restore(entities, section))}";
            }
        }
    }

    public static string Hash(ReplicatedState state)
    {
        using var output = new MemoryStream();
        using ReplicatedStateCapture capture = state.Capture(configuration: default);
        capture.WriteTo(output);
        Span<byte> bytes = output.GetBuffer().AsSpan(0, (int)output.Length - TrailerBytes);
        bytes.Slice(BuildVersionOffset, sizeof(uint)).Clear();
        return Convert.ToHexStringLower(SHA256.HashData(bytes), 0, 8);
    }
}
