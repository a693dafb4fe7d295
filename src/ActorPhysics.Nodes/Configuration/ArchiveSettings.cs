using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Nodes.Configuration.Binding;

namespace ActorPhysics.Hosting.Configuration;

/// <summary>Continuous backup; the same on every node. See docs/operations/continuous-backup.md.</summary>
public sealed record ArchiveSettings
{
    /// <summary>
    /// A folder that all nodes reach, or an address in S3 or Azure Blob Storage; null or <c>none</c> for no continuous
    /// backup.
    /// </summary>
    public string? Address { get; init; }

    /// <summary>The time between two restore points of a cluster that changes.</summary>
    [Within("100 ms", "60 s")]
    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(4);

    /// <summary>The longest time between two copies of the whole state.</summary>
    [Within("1 s", "365 d")]
    public TimeSpan BaseInterval { get; init; } = TimeSpan.FromDays(1);

    /// <summary>How far back a restore can go.</summary>
    [Within("1 s", "36500 d")]
    public TimeSpan Retention { get; init; } = TimeSpan.FromDays(7);

    /// <summary>The size up to which a replica's log keeps entries that the archive lacks. Beyond it the archive gets a gap.</summary>
    [Within("1 KiB", "1 TiB")]
    public long MaxHeldLogBytes { get; init; } = 256 * 1024 * 1024;

    /// <summary>How often the cluster reads the whole archive to find damage; null for never.</summary>
    [Within("1 s", "365 d")]
    public TimeSpan? CheckInterval { get; init; } = TimeSpan.FromDays(1);

    /// <summary>The file with the keys that encrypt the archive; null for the one in <c>ACTORPHYSICS_BACKUP_KEY_FILE</c>, if that is set.</summary>
    public string? KeyFile { get; init; }

    /// <summary>How long health shows a gap from a trimmed log after it has ended. Such gaps come again, and each may be too short to see.</summary>
    internal TimeSpan TrimmedLogShownFor { get; init; } = TimeSpan.FromMinutes(15);

    internal bool IsOn => NamesArchive(Address);

    /// <summary>The word <c>none</c> says that the cluster is meant to run without continuous backup.</summary>
    internal static bool NamesArchive([NotNullWhen(true)] string? address) =>
        !string.IsNullOrWhiteSpace(address) && !address.Equals("none", StringComparison.OrdinalIgnoreCase);
}
