using System.Text.Json.Serialization;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Http.Dashboard;

/// <summary>What the page is sent. Page/views.d.ts declares the same shapes.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(ClusterPanel))]
[JsonSerializable(typeof(GroupPanel))]
[JsonSerializable(typeof(WaitingPanel))]
internal sealed partial class Views : JsonSerializerContext;

internal sealed record ClusterPanel(NodeRow[] Nodes, GroupRow[] Groups, CausalRow[] CausalSpaces, FindingRow[] Findings, string[] Checked)
{
    /// <summary>Null if a shard did not answer, or the viewer may not read it.</summary>
    public EntityCounts[]? Entities { get; init; }

    /// <summary>The slowest that the viewer may read.</summary>
    public ConsumerLag[] Consumers { get; init; } = [];

    /// <summary>Null without continuous backup.</summary>
    public ArchiveRow? Archive { get; init; }

    /// <summary>Null unless a leader reports a rewind that is not released, or a frozen entity.</summary>
    public RewindsRow? Rewinds { get; init; }

    /// <summary>Those of the application in the last five minutes; 0 if the viewer may not see its figures.</summary>
    public long RecentFailures { get; init; }
}

/// <param name="Open">How many restores and put-backs are not released.</param>
/// <param name="Frozen">How many entities belong to imports that have not ended.</param>
internal sealed record RewindsRow(int Open, long Frozen);

/// <summary>One page of all that waits for a release.</summary>
/// <param name="ReadAtMs">When the reading of the list began.</param>
/// <param name="Lost">A sentence for each lost period.</param>
/// <param name="Destinations">They cover the whole list, whatever the filter is.</param>
/// <param name="Matches">How many calls pass the filter.</param>
/// <param name="Page">Counts from 1.</param>
internal sealed record WaitingPanel(
    long ReadAtMs,
    string[] Lost,
    long Frozen,
    WaitingDestination[] Destinations,
    int Matches,
    int Page,
    int PageSize,
    WaitingCallRow[] Calls);

internal sealed record WaitingDestination(string Name, int Calls);

/// <param name="Entity">The sender as <c>type/id</c>, or the key of the command that has emitted an effect.</param>
/// <param name="Request">Only its beginning, if it is long.</param>
internal sealed record WaitingCallRow(
    string Destination,
    string Entity,
    string? Receiver,
    string RequestType,
    string Request,
    string Key,
    long SinceMs,
    bool IsReleased);

/// <param name="RestorePoint">The time of the last one; null if there is none.</param>
internal sealed record ArchiveRow(string? RestorePoint, bool IsFailing);

/// <param name="ConfiguredName">From the settings. It labels the node's metrics.</param>
internal sealed record NodeRow(
    string Name,
    string ConfiguredName,
    string Address,
    string? Software,
    string? Application,
    string? Trouble,
    int Replicas,
    int Leads,
    CapacityRow? Capacity);

/// <summary>Room is what is left until a quota; null if it is unknown.</summary>
/// <param name="StoredBytes">The newest snapshots and the retained logs.</param>
internal sealed record CapacityRow(long StoredBytes, long LargestStateBytes, long? DiskRoomBytes, long? MemoryRoomBytes, string? QuotaReached);

/// <summary>A null figure is unknown. Rates are per second.</summary>
internal sealed record GroupRow(string Id, string Name, string State)
{
    public string? Space => Name.LastIndexOf('/') is > 0 and var slash ? Name[..slash] : null;
    public string? Leader { get; init; }
    public ulong Epoch { get; init; }
    public int Running { get; init; }
    public int Members { get; init; }
    public ulong? Lag { get; init; }
    public double? Writes { get; init; }
    public double? Reads { get; init; }
    public double? LatencyMs { get; init; }
    public uint? EffectsOwed { get; init; }
    public uint? DeadLetters { get; init; }
}

internal sealed record CausalRow(string Name, int Running, int Members, long Lag, double? Writes, string[] Unreachable);

internal sealed record FindingRow(string Title, string? Group, string Evidence, string Advice);

/// <param name="LogNotes">Contradictions, and why a part of the history is missing.</param>
/// <param name="EffectsNote">Why effects are not listed.</param>
internal sealed record GroupPanel(
    string? Keys, MemberRow[] Members, LineView[] Lines, string[] LogNotes, EntryView? Entry,
    QueueRow[] Queues, EffectRow[] Effects, string? EffectsNote);

/// <param name="AgeSeconds">Of the oldest pending item; null if there is none.</param>
internal sealed record QueueRow(
    string Name, long Pending, long Dead, long? AgeSeconds, bool IsPaused, bool AwaitsRelease);

/// <param name="Boundaries">Trimmed, stable for reads, applied, committed, durable, appended; null if the member does not answer.</param>
internal sealed record MemberRow(string Node, string Replica, string Role, string? Trouble, ulong[]? Boundaries);

/// <summary>The trunk, or a branch that follows the entry <paramref name="Fork"/>.</summary>
/// <param name="Runs">The first entry of each epoch.</param>
internal sealed record LineView(string Fate, PositionView? Fork, PositionView[] Runs, ulong Last, string[] Holders);

internal sealed record PositionView(ulong Epoch, ulong Index);

internal sealed record EntryView(ulong Index, ulong? Epoch, string Fate, string? Coordinate, string? Content, string[] Holders, CertificateView? Certificate);

internal sealed record CertificateView(PositionView Frontier, ulong ConfigEpoch, string Leader, bool IsDurable, AcknowledgementRow[] Acknowledgements);

internal sealed record AcknowledgementRow(string Member, ulong Held);

/// <param name="GivenUp">Null unless it is a dead letter.</param>
internal sealed record EffectRow(string Id, string Destination, string Key, ulong EmittedAtMs, string? GivenUp);
