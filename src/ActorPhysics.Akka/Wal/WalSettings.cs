using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Hosting.Configuration;
using Akka.Configuration;

namespace ActorPhysics.Akka.Wal;

/// <summary>Reads the section of the write-ahead log plugin.</summary>
internal static class WalSettings
{
    public const string Plugin = "actorphysics.wal";

    private const string NoSnapshotStore = "akka.persistence.no-snapshot-store";
    private const long MiB = 1024 * 1024;

    public static string FolderOf(Config system) => system.GetString($"{Plugin}.dir") is { } folder && !string.IsNullOrWhiteSpace(folder) ? Path.GetFullPath(folder) : DefaultFolderOf(system);

    /// <summary>Beside the SQLite file. SQLite itself uses the suffix <c>-wal</c>.</summary>
    public static string DefaultFolderOf(Config system)
    {
        try
        {
            return (PluginDatabase.Of(system, PluginDatabase.Journal).FilePath ?? PluginDatabase.Of(Config.Empty, PluginDatabase.Journal).FilePath) + "-log";
        }
        catch (Exception wrong) when (wrong is ArgumentException or FormatException)
        {
            // PluginChecks reports the connection string if it is in use.
            return DefaultFolderOf(Config.Empty);
        }
    }

    /// <summary>The snapshots are files beside the log, so the persistent actors need no snapshot plugin.</summary>
    public static string SnapshotPluginFor(string configured) => configured is PluginDatabase.SnapshotStore or NoSnapshotStore
        ? NoSnapshotStore
        : throw new PhysicsConfigurationException($"actorphysics.persistence.snapshots cannot be set with {Plugin}, which keeps snapshots in its own folder");

    /// <param name="own">The section <c>actorphysics</c>.</param>
    public static JournalSettings SizesOf(NodeOptions options, Config own)
    {
        // An append may take half a segment, and holds a log entry with its overhead.
        long entryBytes = Math.Max(options.Limits.MaxCommandBytes, options.Protocol.MaxBatchBytes);
        return options.Journal with
        {
            SegmentBytes = (int)Size("wal.segment-bytes", Math.Max(8, ((3 * entryBytes) + MiB - 1) / MiB), 1024),
            DiskReserveBytes = Size("wal.disk-reserve-bytes", 0, 1024 * 1024),
        };

        long Size(string key, long minMiB, long maxMiB) => PhysicsSettings.Parse(key, path =>
            own.GetByteSize(path) is { } bytes && bytes >= minMiB * MiB && bytes <= maxMiB * MiB ? bytes : throw new FormatException($"must be from {minMiB} MiB to {maxMiB} MiB"));
    }
}
