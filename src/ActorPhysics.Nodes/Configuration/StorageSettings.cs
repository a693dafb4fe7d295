using System.Collections.Immutable;
using ActorPhysics.Nodes.Configuration.Binding;

namespace ActorPhysics.Hosting.Configuration;

public enum JournalKind
{
    /// <summary>Write-ahead files shared by all groups of the node, one fsync for all that wrote meanwhile.</summary>
    WriteAhead,

    /// <summary>One SQLite database.</summary>
    Sqlite,

    /// <summary>Nothing survives the process: for crash-stop groups only.</summary>
    Memory,
}

/// <summary>Where the history log is kept.</summary>
public sealed record JournalSettings
{
    public required JournalKind Kind { get; init; }

    /// <summary>The size of one write-ahead file.</summary>
    [Within("64 KiB", "1 GiB")]
    public required int SegmentBytes { get; init; }

    /// <summary>Space kept back on disk: when the rest is used up, writes are refused while trimming goes on.</summary>
    [Within("0 B", "1 TiB")]
    public required long DiskReserveBytes { get; init; }

    /// <summary>How often a full disk is looked at again.</summary>
    [Within("1 ms", "1 h")]
    public required TimeSpan DiskFullRetry { get; init; }

    /// <summary>How often the log thread looks for more work before it sleeps: shorter waits for some processor time. 0 sleeps at once; null: by the number of processors.</summary>
    [Within("0", "1000000")]
    public required int? SpinIterations { get; init; }
}

/// <summary>What the groups with <c>storage = disk</c> share on a node. See docs/engine/disk-storage.md.</summary>
public sealed record StoreSettings
{
    /// <summary>The folder of their state. Null: beside the journal.</summary>
    public string? Dir { get; init; }

    /// <summary>For their caches, write buffers and recent log entries.</summary>
    [Within("8 MiB", "1 TiB")]
    public long MemoryBytes { get; init; } = 256 * 1024 * 1024;

    /// <summary>
    /// For the decoded states of the entities that were called last. 0 decodes a state for every call. Null takes a
    /// 32nd of the memory that the process may use, from 128 MiB to 1 GiB.
    /// </summary>
    [Within("0", "1 TiB")]
    public long? ActiveStateBytes { get; init; }
}

/// <summary>When state snapshots are taken, how many are kept, and how they travel.</summary>
public sealed record SnapshotSettings
{
    /// <summary>A snapshot is due when this much log was applied since the last one.</summary>
    [Within("1 KiB", "1 TiB")]
    public required long EveryLogBytes { get; init; }

    /// <summary>A snapshot is also due when this many entries were applied since the last one; null means that their number is no reason.</summary>
    [Within("1", "9223372036854775807")]
    public required long? EveryEntries { get; init; }

    /// <summary>A state on disk also gets a snapshot when applying its log has taken this long since the last one. Null: no such limit.</summary>
    [Within("1 ms", "1 h")]
    public TimeSpan? EveryApplyTime { get; init; } = TimeSpan.FromMilliseconds(400);

    /// <summary>How many snapshots of a replica stay on disk; two at least, because the log is trimmed to the one before the newest.</summary>
    [Within("2", "100")]
    public required int Keep { get; init; }

    /// <summary>The piece in which a snapshot is sent to a replica that fell behind the log.</summary>
    [Within("4 KiB", "64 MiB")]
    public required int ChunkBytes { get; init; }

    /// <summary>How often replicas compare digests of a state of up to 16 MiB. Larger states are compared less often. Null: never.</summary>
    [Within("100 ms", "30 d")]
    public TimeSpan? DigestInterval { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>How long an orderly stop waits for the snapshots that spare the next start a replay of the application's machines. Zero: none are taken.</summary>
    [Within("0 ms", "1 h")]
    public TimeSpan StopTimeout { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>Stored members of a state that may be dropped if the machine does not read them, each as <c>machine:path</c>.</summary>
    public ImmutableArray<string> DropMembers { get; init; } = [];
}
