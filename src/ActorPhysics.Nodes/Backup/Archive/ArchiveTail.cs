using System.Collections.Immutable;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Backup.Upkeep;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Wire.Backup;
using ArchivedBytes = ActorPhysics.Wire.Protos.ArchivedBytes;
using ArchiveOwner = ActorPhysics.Wire.Protos.ArchiveOwner;
using DamagedBase = ActorPhysics.Wire.Protos.DamagedBase;

namespace ActorPhysics.Nodes.Backup.Archive;

/// <summary>What an archiver knows of the end of its archive. All of it is read from the store, so any node can take over after any crash.</summary>
/// <param name="Number">Of the last point; 0 in an empty archive.</param>
/// <param name="Last">Null if there is none, or it cannot be read.</param>
/// <param name="Bases">The oldest comes first.</param>
/// <param name="BaseBytes">The length of the newest base, as if it were a full one.</param>
internal sealed record ArchiveTail(ulong Number, RestorePoint? Last, ImmutableArray<BaseName> Bases, long BaseBytes)
{
    private const int MaxGaps = 32;
    private const int MaxPointsTried = 16;

    /// <summary>The last point, or else the latest before it that can be read.</summary>
    public RestorePoint? LastWhole { get => Last ?? field; init; }

    /// <summary>A point after the newest base that is gone or damaged, so that the later ones need a new base; null if none is.</summary>
    public ulong? MissingPoint { get; init; }

    /// <summary>The bases that it names are not among <see cref="Bases"/>.</summary>
    public ArchiveDamage Damage { get; init; } = ArchiveDamage.None;

    /// <summary>The part of <see cref="Damage"/> that the archive's report lacks.</summary>
    public IReadOnlyList<DamagedBase> Unreported { get; init; } = [];

    /// <summary>The time of the oldest base in the store, even if no restore can begin at it.</summary>
    public LogTime OldestStored { get; init; }

    /// <summary>The fingerprint of the newest base's key; 0 if it is not encrypted.</summary>
    public ulong BaseKey { get; init; }

    /// <summary>Whether the last point can be restored.</summary>
    public bool HasBase => Last is not null && MissingPoint is null && Bases is [.., BaseName newest] && Last.Continues(newest);

    public ImmutableArray<ArchiveGap> Gaps => Last?.GapsAmong(Bases) ?? [];

    /// <summary>The latest time that can be restored; <c>default</c> if none is known.</summary>
    public LogTime Restorable
    {
        get
        {
            if (Bases is [.., BaseName start] && Damage.FirstPointAfter(start) is { } damaged && damaged.Number <= MissingPoint)
            {
                return new LogTime(damaged.WholeThroughMs);
            }

            LogTime ofPoints = HasBase ? Last!.Time : Gaps.LastOrDefault(gap => gap.IsOpen)?.From ?? default;
            return Bases is [.., BaseName newest] && newest.TakenAt > ofPoints ? newest.TakenAt : ofPoints;
        }
    }

    /// <param name="report">Null for the one that the archive has.</param>
    public static async Task<ArchiveTail> ReadAsync(ArchiveObjects archive, Wire.Protos.CheckReport? report = null)
    {
        report ??= await ArchiveDamage.ReadReportAsync(archive).ConfigureAwait(false);
        ArchiveOwner? owner = await archive.FindOwnerAsync().ConfigureAwait(false);
        List<BaseName> bases = await archive.ListBasesAsync().ConfigureAwait(false);
        ulong after = bases.LastOrDefault().After;
        var damage = new ArchiveDamage(report, [.. bases]);
        bases.RemoveAll(damage.Affects);
        ArchivedBytes? newest = null;
        List<DamagedBase> unreported = [];
        while (bases.Count > 0 && (newest = await FindWholeAsync(archive, bases[^1], owner, damage).ConfigureAwait(false)) is null)
        {
            string reason = $"The object '{bases[^1]}', or one that it needs, is damaged, missing or from another cluster.";
            unreported.Add(new DamagedBase { Name = bases[^1].ToString(), Reason = reason });
            bases.RemoveAt(bases.Count - 1);
        }

        List<ulong> points = await archive.ListLastPointsAsync(bases).ConfigureAwait(false);

        // A number that a base names is never used again, even if its point is gone.
        ulong number = Math.Max(Math.Max(after, points.LastOrDefault()), newest?.Link?.LaterPoint ?? 0);
        RestorePoint? whole = null;
        foreach (ulong tried in points.Prepend(bases.LastOrDefault().After).Where(each => each > 0).Reverse().Take(MaxPointsTried))
        {
            whole ??= await archive.FindPointAsync(tried, owner).ConfigureAwait(false);
        }

        long baseBytes = Math.Max(newest?.Length ?? 0, newest?.Sections.Sum(section => section.StateBytes) ?? 0);
        return new ArchiveTail(number, whole?.Number == number ? whole : null, [.. bases], baseBytes)
        {
            LastWhole = whole,
            MissingPoint = bases is [.., BaseName start] ? FirstMissing(points, start.After) ?? damage.FirstPointAfter(start)?.Number : null,
            Damage = damage.With(unreported),
            Unreported = unreported,
            OldestStored = (await archive.ListStoredBasesAsync().ConfigureAwait(false)).FirstOrDefault().TakenAt,
            BaseKey = newest?.KeyFingerprint ?? 0,
        };
    }

    /// <summary>The point that follows the last one.</summary>
    /// <param name="obstacle">Why its logs do not continue that one; null if they do.</param>
    /// <param name="trouble">What kept earlier attempts from succeeding, if anything is known.</param>
    public RestorePoint Next(BackupManifest cut, ArchivedBytes logs, string? obstacle, string? trouble)
    {
        if (Last is not null && ArchiveTime.Between(cut.TakenAt, Last.Time) > ArchiveTime.MaxDistance)
        {
            // A restore looks for a time from the last base before it, so the times that come again need one of their own.
            obstacle ??= "the clock was set back";
        }

        ArchiveGap? gap = (Last, obstacle) switch
        {
            (null, _) when Bases is [.., BaseName newest] => new(newest.TakenAt, default, "the last restore point was damaged or missing"),
            _ when !HasBase => null,
            (_, not null) => new(Restorable, default, obstacle),
            _ when ArchiveTime.Between(Restorable, cut.TakenAt) > ArchiveTime.MaxDistance =>
                new(Restorable, cut.TakenAt, trouble ?? "the cluster was not running, or could not write to the archive"),
            _ => null,
        };
        ImmutableArray<ArchiveGap> gaps = gap is null ? Gaps : [.. Gaps.TakeLast(MaxGaps - 1), gap];
        return new RestorePoint(Number + 1, cut, Last is null || obstacle is not null ? Number + 1 : Last.Since, logs, gaps)
        {
            Deployed = Last is null || HasOtherBuilds(Last.Manifest, cut) ? Number + 1 : Last.Deployed,
            Previous = Last?.Id ?? 0,
        };
    }

    private static bool HasOtherBuilds(BackupManifest earlier, BackupManifest later) => earlier.Groups
        .Join(later.Groups, group => group.Id, group => group.Id, (before, now) => before.Build != now.Build)
        .Any(differs => differs);

    private static ulong? FirstMissing(List<ulong> points, ulong after)
    {
        ulong present = (ulong)points.TakeWhile((number, index) => number == after + 1 + (ulong)index).Count();
        return present < (ulong)points.Count ? after + 1 + present : null;
    }

    /// <summary>Null if the base is another cluster's, or it or its full base lacks a part. It does not read the parts.</summary>
    private static async Task<ArchivedBytes?> FindWholeAsync(ArchiveObjects archive, BaseName name, ArchiveOwner? owner, ArchiveDamage damage) =>
        !damage.Affects(name)
        && await archive.FindWholeAsync(name.ToString(), ArchivedBytes.Parser).ConfigureAwait(false) is { } file
        && !ArchiveOwners.Differ(owner, file.Link?.Owner)
        && await archive.HasAllPartsAsync(file).ConfigureAwait(false)
        && (BaseName.Parse(file.FullBase) is not { } full || await FindWholeAsync(archive, full, owner, damage).ConfigureAwait(false) is not null)
            ? file
            : null;
}
