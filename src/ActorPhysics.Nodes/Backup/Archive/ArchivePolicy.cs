using ActorPhysics.Nodes.Replicas.Codecs.Backup;

namespace ActorPhysics.Nodes.Backup.Archive;

/// <summary>When an <see cref="Archiver"/> writes, and what it keeps.</summary>
/// <param name="Interval">Between two restore points of a cluster that changes.</param>
/// <param name="BaseInterval">The longest time between two bases.</param>
/// <param name="Retention">How far back a restore must be able to go.</param>
internal sealed record ArchivePolicy(TimeSpan Interval, TimeSpan BaseInterval, TimeSpan Retention)
{
    public BackupKeys Keys { get; init; } = BackupKeys.None;

    /// <summary>How often all objects are read; null for never.</summary>
    public TimeSpan? CheckInterval { get; init; }

    /// <summary>For the reads of a check or of pruning, which would start over after one failure.</summary>
    public IReadOnlyList<TimeSpan> UpkeepRetries { get; init; } = [];

    /// <summary>An unfinished upload is deleted when it has got no part for so long. That is far longer than any request may take.</summary>
    public TimeSpan StalledUploadAge { get; init; } = TimeSpan.FromMinutes(15);

    /// <summary>The size of the objects into which a base or a long log is divided, before compression.</summary>
    public int PartBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>
    /// A base is due early when the log since the last one is longer than this and than that base, which bounds a restore's replay.
    /// </summary>
    public long MinLogBytesPerBase { get; init; } = 256 * 1024 * 1024;

    /// <summary>A smaller base is always stored whole, so that it depends on no other.</summary>
    public long MinDifferentialBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>An early base comes no sooner than this after the last one.</summary>
    public TimeSpan MinBaseInterval { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>How often the store is read again, so that an archive which somebody has emptied gets a new base.</summary>
    public TimeSpan RecheckInterval { get; init; } = TimeSpan.FromMinutes(5);
}
