using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Protobuf;
using Google.Protobuf;

namespace ActorPhysics.Wire.Backup;

/// <summary>The numbers are those of backup.proto.</summary>
internal enum BackupStep
{
    Describe = 0,
    Capture = 1,
    Confirm = 2,
    Read = 3,
    KeepAlive = 4,
    Release = 5,
    AwaitMarker = 6,
    Attest = 7,
    ReadAttested = 8,
    Completed = 20,
    ReadLog = 21,
    Archived = 22,
}

/// <summary>Message BackupRequest of backup.proto, which describes the fields.</summary>
internal sealed record BackupRequest(BackupStep Step, ulong Cut, uint PauseMs = 0, long OffsetBytes = 0)
{
    public const uint MaxPauseMs = 4000;

    /// <summary>A node drops a cut that nobody has asked about for this long.</summary>
    public static TimeSpan IdleTimeout => TimeSpan.FromSeconds(30);

    public SpaceSelection Spaces { get; init; } = SpaceSelection.All;

    public GroupId ByzantineGroup { get; init; }

    public bool PositionsOnly { get; init; }

    public LogMark After { get; init; }

    public LogIndex Through { get; init; }

    public ArchiveStatus? Archive { get; init; }

    public ImmutableArray<LogMark> Archived { get; init; } = [];

    public static BackupRequest? Decode(ReadOnlySpan<byte> bytes) =>
        GeneratedMessages.TryParse(Protos.BackupRequest.Parser, bytes, out Protos.BackupRequest? message) && Enum.IsDefined((BackupStep)message.Step)
            ? new BackupRequest((BackupStep)message.Step, message.Cut, Math.Min(message.PauseMs, MaxPauseMs), message.OffsetBytes)
            {
                Spaces = new SpaceSelection([.. message.Spaces], [.. message.SkippedSpaces]),
                ByzantineGroup = new GroupId(message.ByzantineGroup),
                PositionsOnly = message.PositionsOnly,
                After = message.After is null ? default : LogMark.FromMessage(message.After),
                Through = new LogIndex(message.ThroughIndex),
                Archive = ArchiveStatus.FromMessage(message.Archive),
                Archived = [.. message.Archived.Select(LogMark.FromMessage)],
            }
            : null;

    public byte[] Encode() => new Protos.BackupRequest
    {
        Step = (Protos.BackupRequest.Types.Step)Step,
        Cut = Cut,
        PauseMs = PauseMs,
        OffsetBytes = OffsetBytes,
        Spaces = { Spaces.Only },
        SkippedSpaces = { Spaces.Skipped },
        ByzantineGroup = ByzantineGroup.Value,
        PositionsOnly = PositionsOnly,
        After = After == default ? null : After.ToMessage(),
        ThroughIndex = Through.Value,
        Archive = Archive?.ToMessage(),
        Archived = { Archived.Select(mark => mark.ToMessage()) },
    }.ToByteArray();
}

internal sealed record BackupGroup(
    GroupId Id, string Name, string Machine, GroupIncarnation Incarnation, ConfigEpoch ConfigEpoch, bool IsByzantine = false)
{
    /// <summary>Zero for a causal or Byzantine group, whose log is not archived.</summary>
    public LogIndex Index { get; init; }

    public ulong EntryHash { get; init; }

    public ulong Digest { get; init; }

    public ulong Lineage { get; init; }

    public ulong Build { get; init; }

    public ulong LastErasure { get; init; }

    public bool HasLog => Index != LogIndex.Zero;

    public LogMark Mark => new(Id, Incarnation, Index, EntryHash);
}

/// <summary>Message BackupManifest of backup.proto, which describes the fields.</summary>
internal sealed record BackupManifest(string Cluster, GroupId ConfigGroup, ImmutableArray<BackupGroup> Groups)
{
    public LogTime TakenAt { get; init; }
    public ImmutableArray<GroupId> Required { get; init; } = [];
    public string Obstacle { get; init; } = "";
    public ImmutableArray<BackupGap> Gaps { get; init; } = [];

    public ImmutableArray<string> SkippedSpaces { get; init; } = [];

    public bool SelectsSpaces { get; init; }

    public ImmutableArray<string> MajoritySpaces { get; init; } = [];

    public bool ServesArchive { get; init; }

    public BackupSummary Summary => new(Cluster, DateTimeOffset.FromUnixTimeMilliseconds((long)TakenAt.UnixMilliseconds), Groups.Length) { Gaps = Gaps, SkippedSpaces = SkippedSpaces };

    public static BackupManifest? Decode(ReadOnlySpan<byte> bytes) =>
        GeneratedMessages.TryParse(Protos.BackupManifest.Parser, bytes, out Protos.BackupManifest? message) ? FromMessage(message) : null;

    public static BackupManifest FromMessage(Protos.BackupManifest message) =>
        new(message.Cluster, new GroupId(message.ConfigGroup), [.. message.Groups.Select(FromMessage)])
        {
            TakenAt = new LogTime(message.TakenAtMs),
            Required = [.. message.Required.Select(id => new GroupId(id))],
            Obstacle = message.Obstacle,
            Gaps =
            [
                .. message.Gaps.Select(gap => new BackupGap(gap.Space, new NodeId(gap.Node), gap.Reason) { IsOfTransactions = gap.OpenTransactions }),
            ],
            SkippedSpaces = [.. message.SkippedSpaces],
            SelectsSpaces = message.SelectsSpaces,
            MajoritySpaces = [.. message.MajoritySpaces],
            ServesArchive = message.ServesArchive,
        };

    public byte[] Encode() => ToMessage().ToByteArray();

    public Protos.BackupManifest ToMessage() => new()
    {
        Cluster = Cluster,
        ConfigGroup = ConfigGroup.Value,
        Groups = { Groups.Select(ToMessage) },
        TakenAtMs = TakenAt.UnixMilliseconds,
        Required = { Required.Select(id => id.Value) },
        Obstacle = Obstacle,
        Gaps = { Gaps.Select(gap => new Protos.BackupManifest.Types.Gap { Space = gap.Space, Node = gap.Node.Value, Reason = gap.Reason, OpenTransactions = gap.IsOfTransactions }) },
        SkippedSpaces = { SkippedSpaces },
        SelectsSpaces = SelectsSpaces,
        MajoritySpaces = { MajoritySpaces },
        ServesArchive = ServesArchive,
    };

    private static BackupGroup FromMessage(Protos.BackupManifest.Types.Group group) => new(
        new GroupId(group.Id), group.Name, group.Machine, new GroupIncarnation(group.Incarnation), new ConfigEpoch(group.ConfigEpoch))
    {
        IsByzantine = group.Byzantine,
        Index = new LogIndex(group.Index),
        EntryHash = group.EntryHash,
        Digest = group.Digest,
        Lineage = group.Lineage,
        Build = group.Build,
        LastErasure = group.LastErasure,
    };

    private static Protos.BackupManifest.Types.Group ToMessage(BackupGroup group) => new()
    {
        Id = group.Id.Value,
        Name = group.Name,
        Machine = group.Machine,
        Incarnation = group.Incarnation.Value,
        ConfigEpoch = group.ConfigEpoch.Value,
        Byzantine = group.IsByzantine,
        Index = group.Index.Value,
        EntryHash = group.EntryHash,
        Digest = group.Digest,
        Lineage = group.Lineage,
        Build = group.Build,
        LastErasure = group.LastErasure,
    };
}

/// <summary>What a backup holds.</summary>
/// <param name="Cluster">The id of the cluster that it was taken from.</param>
/// <param name="TakenAt">The time of the cut, by the clock of the client that took it.</param>
/// <param name="Groups">How many groups it has.</param>
public sealed record BackupSummary(string Cluster, DateTimeOffset TakenAt, int Groups)
{
    /// <summary>What it lacks; empty for a complete backup. Files of release 0.2.0 and earlier do not say.</summary>
    public ImmutableArray<BackupGap> Gaps { get; init; } = [];

    /// <summary>The spaces that were left out on request. The restored cluster does not have them.</summary>
    public ImmutableArray<string> SkippedSpaces { get; init; } = [];

    public bool Equals(BackupSummary? other) => other is not null && (Cluster, TakenAt, Groups) == (other.Cluster, other.TakenAt, other.Groups)
        && Gaps.SequenceEqual(other.Gaps) && SkippedSpaces.SequenceEqual(other.SkippedSpaces);

    public override int GetHashCode() => (Cluster, TakenAt, Groups).GetHashCode();
}

/// <summary>Acknowledged writes that a backup may lack: of a causal space, or of transactions with a skipped space.</summary>
/// <param name="Space">The space's name.</param>
/// <param name="Node">The member that was left out, with the writes that only it has; <c>default</c> if the whole space was.</param>
/// <param name="Reason">Why, for people.</param>
public sealed record BackupGap(string Space, NodeId Node, string Reason)
{
    internal bool IsOfTransactions { get; init; }

    public override string ToString() => IsOfTransactions ? $"space '{Space}' is skipped: {Reason}"
        : Node == default ? $"causal space '{Space}' is left out: {Reason}"
        : $"causal space '{Space}' lacks any writes that only {Node} has: {Reason}";
}
