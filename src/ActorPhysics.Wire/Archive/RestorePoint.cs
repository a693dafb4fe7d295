using System.Collections.Immutable;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Wire.Archive;

/// <summary>Message ArchivePoint of archive.proto, which describes the fields.</summary>
internal sealed record RestorePoint(ulong Number, BackupManifest Manifest, ulong Since, Protos.ArchivedBytes Logs, ImmutableArray<ArchiveGap> Gaps)
{
    public ulong Deployed { get; init; }

    public LogTime Time => Manifest.TakenAt;

    public static RestorePoint FromMessage(ulong number, Protos.ArchivePoint point) =>
        new(number, BackupManifest.FromMessage(point.Manifest), point.Since, point.Logs, [.. point.Gaps.Select(ArchiveGap.FromMessage)])
        {
            Deployed = point.Deployed,
        };

    /// <summary>Whether the logs reach from that base to this point without a break.</summary>
    public bool Continues(BaseName start) => start.After >= Since;

    /// <summary>The gaps, given the archive's bases. A base closes a gap before any point can say so.</summary>
    public ImmutableArray<ArchiveGap> GapsAmong(IReadOnlyList<BaseName> bases) =>
    [
        .. Gaps.Select(gap => gap.IsOpen ? gap with { Until = bases.FirstOrDefault(Continues).TakenAt } : gap)
            .Where(gap => gap.IsOpen || bases.Count == 0 || gap.Until > bases[0].TakenAt || gap.From > bases[0].TakenAt),
    ];

    public Protos.ArchivePoint ToMessage() =>
        new() { Manifest = Manifest.ToMessage(), Since = Since, Deployed = Deployed, Logs = Logs, Gaps = { Gaps.Select(gap => gap.ToMessage()) } };
}
