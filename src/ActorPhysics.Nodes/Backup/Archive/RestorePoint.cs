using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Nodes.Backup.Archive;

/// <summary>Message ArchivePoint of archive.proto, which describes the fields.</summary>
internal sealed record RestorePoint(
    ulong Number, BackupManifest Manifest, ulong Since, Wire.Protos.ArchivedBytes Logs, ImmutableArray<ArchiveGap> Gaps)
{
    public ulong Deployed { get; init; }

    public ulong Previous { get; init; }

    public Wire.Protos.ArchiveWriter? Writer { get; init; }

    public bool IsContested { get; init; }

    public LogTime Time => Manifest.TakenAt;

    /// <summary>
    /// What the next point and the bases call this one. It is derived from the cut, so the points of release 0.4.0 have one too. The way in which it
    /// is computed is part of the stored format.
    /// </summary>
    public ulong Id
    {
        get
        {
            IEnumerable<ulong> cut = Manifest.Groups.SelectMany(group => (ulong[])[group.Id.Value, group.Index.Value, group.EntryHash, group.Digest]);
            ulong[] words = [Number, Previous, Time.UnixMilliseconds, .. cut];
            byte[] bytes = new byte[words.Length * sizeof(ulong)];
            for (int index = 0; index < words.Length; index++)
            {
                BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(index * sizeof(ulong)), words[index]);
            }

            return BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(bytes));
        }
    }

    public static RestorePoint FromMessage(ulong number, Wire.Protos.ArchivePoint point) =>
        new(number, BackupManifest.FromMessage(point.Manifest), point.Since, point.Logs, [.. point.Gaps.Select(ArchiveGap.FromMessage)])
        {
            Deployed = point.Deployed,
            Previous = point.Previous,
            Writer = point.Writer,
            IsContested = point.Contested,
        };

    /// <summary>Whether the logs reach from that base to this point without a break.</summary>
    public bool Continues(BaseName start) => start.After >= Since;

    /// <summary>The gaps, given the archive's bases. A base closes a gap before any point can say so.</summary>
    public ImmutableArray<ArchiveGap> GapsAmong(IReadOnlyList<BaseName> bases) =>
    [
        .. Gaps.Select(gap => gap.IsOpen ? gap with { Until = bases.FirstOrDefault(Continues).TakenAt } : gap)
            .Where(gap => gap.IsOpen || bases.Count == 0 || gap.Until > bases[0].TakenAt || gap.From > bases[0].TakenAt),
    ];

    public Wire.Protos.ArchivePoint ToMessage() => new()
    {
        Manifest = Manifest.ToMessage(),
        Since = Since,
        Deployed = Deployed,
        Logs = Logs,
        Gaps = { Gaps.Select(gap => gap.ToMessage()) },
        Previous = Previous,
        Writer = Writer,
        Contested = IsContested,
    };
}
