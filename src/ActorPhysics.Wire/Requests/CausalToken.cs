using System.Buffers.Binary;
using System.Buffers.Text;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Wire.Checksums;
using ActorPhysics.Wire.Handshake;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Space;
using Google.Protobuf;

namespace ActorPhysics.Wire.Requests;

/// <summary>
/// What a causal session has read and written: a frontier for each group, and a version vector for each causal space. Immutable.
/// <see cref="ToString"/> gives base64url text for a header or a cookie, and <see cref="Parse"/> reads it in another process.
/// </summary>
public sealed class CausalToken : IEquatable<CausalToken>
{
    private const byte Format = 1;
    private const int MaxBytes = 16 * 1024;

    // 4,000 characters of text.
    private const int SaturationBytes = 3000;

    private readonly ImmutableArray<Counter> _counters;
    private readonly byte[] _bytes;

    private CausalToken(ClusterId cluster, IEnumerable<GroupFrontier> frontiers, IEnumerable<RangeVersion> ranges, IEnumerable<Counter> counters, bool isSaturated)
    {
        Cluster = cluster;
        Frontiers = [.. frontiers.OrderBy(each => each.Log).ThenByDescending(each => each.Index).DistinctBy(each => each.Log)];
        Ranges = RangeVersion.Highest(ranges);
        _counters = [.. counters.Where(each => each.Value > 0).OrderBy(each => each.Key).ThenByDescending(each => each.Value).DistinctBy(each => each.Key)];
        _bytes = Encode();
        if (isSaturated || _bytes.Length > SaturationBytes)
        {
            (Frontiers, Ranges, IsSaturated) = ([], [], true);
            _bytes = Encode();
        }
    }

    /// <summary>The token of a new session. Every cluster accepts it.</summary>
    public static CausalToken Empty { get; } = new(default, [], [], [], isSaturated: false);

    /// <summary>The cluster that issued it; <c>default</c> for <see cref="Empty"/>.</summary>
    public ClusterId Cluster { get; }

    /// <summary>Whether the session has touched too many groups to list. Its causal reads then cost as much as strong ones.</summary>
    public bool IsSaturated { get; }

    /// <summary>The binary form.</summary>
    public ReadOnlySpan<byte> Bytes => _bytes;

    internal static CausalToken Saturated { get; } = new(default, [], [], [], isSaturated: true);

    internal ImmutableArray<GroupFrontier> Frontiers { get; }

    internal ImmutableArray<RangeVersion> Ranges { get; }

    /// <summary>A token that covers a version vector of a causal space: a counter for each member's identity.</summary>
    public static CausalToken OfVector(ClusterId cluster, SpaceId space, IEnumerable<KeyValuePair<ulong, ulong>> vector) =>
        new(cluster, [], [], vector.Select(each => new Counter((space, each.Key), each.Value)), isSaturated: false);

    /// <summary>The version vector of a causal space, by ascending member; empty if the session has not touched the space.</summary>
    public IEnumerable<KeyValuePair<ulong, ulong>> VectorOf(SpaceId space) =>
        _counters.Where(each => each.Key.Space == space).Select(each => KeyValuePair.Create(each.Key.Member, each.Value));

    /// <summary>A token that covers both.</summary>
    /// <exception cref="ArgumentException">They are of different clusters.</exception>
    public CausalToken Merge(CausalToken other)
    {
        ArgumentNullException.ThrowIfNull(other);
        return !Fits(other.Cluster) ? throw new ArgumentException($"The tokens are of different clusters, {Cluster} and {other.Cluster}.", nameof(other))
            : Equals(other) ? this
            : new(Cluster.IsKnown ? Cluster : other.Cluster, Frontiers.Concat(other.Frontiers), Ranges.Concat(other.Ranges), _counters.Concat(other._counters),
                IsSaturated || other.IsSaturated);
    }

    /// <summary>Reads what <see cref="ToString"/> wrote.</summary>
    /// <exception cref="FormatException">The text is no token; the message says why.</exception>
    public static CausalToken Parse(string text) => TryParse(text, out CausalToken? token, out string? reason) ? token : throw new FormatException(reason);

    /// <summary>Reads what <see cref="ToString"/> wrote, or says why it cannot.</summary>
    public static bool TryParse(string? text, [NotNullWhen(true)] out CausalToken? token, [NotNullWhen(false)] out string? reason)
    {
        byte[] bytes = new byte[Base64Url.GetMaxDecodedLength(text?.Length ?? 0)];
        if (Ascii.IsValid(text) && Base64Url.DecodeFromChars(text, bytes, out _, out int length) == System.Buffers.OperationStatus.Done)
        {
            return TryDecode(bytes.AsSpan(0, length), default, out token, out reason);
        }

        (token, reason) = (null, "the causal token is malformed: it is not base64url");
        return false;
    }

    /// <summary>Reads <see cref="Bytes"/>, or says why it cannot.</summary>
    /// <param name="cluster">A token of any other cluster is refused; <c>default</c> accepts all.</param>
    public static bool TryDecode(ReadOnlySpan<byte> bytes, ClusterId cluster, [NotNullWhen(true)] out CausalToken? token, [NotNullWhen(false)] out string? reason)
    {
        CausalToken? read = null;
        reason = bytes.Length is <= sizeof(uint) or > MaxBytes ? $"the causal token is malformed: it has {bytes.Length} bytes"
            : Crc32C.Of(bytes[..^4]).Value != BinaryPrimitives.ReadUInt32LittleEndian(bytes[^4..]) ? "the causal token is malformed: its checksum does not match"
            : bytes[0] != Format ? $"the causal token has format {bytes[0]}, which this version does not know"
            : (read = Decode(bytes[1..^4])) is null ? "the causal token is malformed: its fields cannot be read"
            : !read.Fits(cluster) ? $"the causal token is of another cluster, or from before a restore: it names {read.Cluster}, and this is {cluster}"
            : null;
        token = reason is null ? read : null;
        return reason is null;
    }

    public bool Equals(CausalToken? other) => other is not null && Bytes.SequenceEqual(other.Bytes);

    public override bool Equals(object? obj) => Equals(obj as CausalToken);

    public override int GetHashCode() => BinaryPrimitives.ReadInt32LittleEndian(Bytes[^4..]);

    public override string ToString() => Base64Url.EncodeToString(_bytes);

    internal static CausalToken Of(ClusterId cluster, GroupFrontier frontier, IEnumerable<RangeVersion> ranges) => new(cluster, [frontier], ranges, [], isSaturated: false);

    internal bool Fits(ClusterId cluster) => !Cluster.IsKnown || !cluster.IsKnown || Cluster == cluster;

    private static CausalToken? Decode(ReadOnlySpan<byte> bytes)
    {
        if (!GeneratedMessages.TryParse(Protos.CausalToken.Parser, bytes, out Protos.CausalToken? message)
            || (message.Ranges.Count > 0 && bytes.Length > SaturationBytes))
        {
            return null;
        }

        List<RangeVersion> ranges = [];
        foreach (Protos.CausalToken.Types.RangeVersion each in message.Ranges)
        {
            if (!KeyScopeCodec.TryDecode(each.Range.Span, out KeyRange range))
            {
                return null;
            }

            ranges.Add(new RangeVersion(new SpaceId(each.Space), range, new ShardMapVersion(each.Version)));
        }

        return new CausalToken(
            new ClusterId(message.Cluster),
            message.Frontiers.Select(each => new GroupFrontier(new GroupId(each.Group), each.Incarnation, each.Lineage, new LogIndex(each.Index))),
            ranges,
            message.Counters.Select(each => new Counter((new SpaceId(each.Space), each.Member), each.Value)),
            message.Saturated);
    }

    private byte[] Encode()
    {
        var message = new Protos.CausalToken { Cluster = Cluster.Value, Saturated = IsSaturated };
        message.Frontiers.AddRange(Frontiers.Select(each =>
            new Protos.CausalToken.Types.Frontier { Group = each.Group.Value, Incarnation = each.Incarnation, Lineage = each.Lineage, Index = each.Index.Value }));
        message.Ranges.AddRange(Ranges.Select(each =>
            new Protos.CausalToken.Types.RangeVersion { Space = each.Space.Value, Range = ByteString.CopyFrom(KeyScopeCodec.Encode(each.Range)), Version = each.Version.Value }));
        message.Counters.AddRange(_counters.Select(each => new Protos.CausalToken.Types.Counter { Space = each.Key.Space.Value, Member = each.Key.Member, Value = each.Value }));
        byte[] bytes = [Format, .. message.ToByteArray(), 0, 0, 0, 0];
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(^4), Crc32C.Of(bytes.AsSpan(..^4)).Value);
        return bytes;
    }

    private sealed record Counter((SpaceId Space, ulong Member) Key, ulong Value);
}

/// <summary>How much of a group's log a session has seen.</summary>
/// <param name="Incarnation">Its low 32 bits. A forced recovery changes it.</param>
/// <param name="Lineage">Its low 32 bits, which tell apart clusters of the same id; 0 if it is not confirmed.</param>
internal sealed record GroupFrontier(GroupId Group, uint Incarnation, uint Lineage, LogIndex Index)
{
    /// <summary>Only indexes of the same log can be compared.</summary>
    public (GroupId, uint, uint) Log => (Group, Incarnation, Lineage);
}

/// <summary>A session has seen a range under this version of the shard map. A replica that owns any of it under an older version is behind.</summary>
internal sealed record RangeVersion(SpaceId Space, KeyRange Range, ShardMapVersion Version)
{
    /// <summary>The highest version of each key, as the fewest disjoint ranges, in order.</summary>
    public static ImmutableArray<RangeVersion> Highest(IEnumerable<RangeVersion> ranges)
    {
        List<RangeVersion> highest = [];
        foreach (IGrouping<SpaceId, RangeVersion> space in ranges.Where(each => each.Version > ShardMapVersion.Founding).GroupBy(each => each.Space).OrderBy(each => each.Key))
        {
            KeyPoint?[] ends = [null, .. space.SelectMany(each => new[] { each.Range.From, each.Range.To }).Where(end => end is not null).Distinct().Order(), null];
            for (int i = 1; i < ends.Length; i++)
            {
                if (KeyRange.TryCreate(ends[i - 1], ends[i]) is not { } piece
                    || space.Where(each => each.Range.Intersect(piece) is not null).MaxBy(each => each.Version) is not { } newest)
                {
                    continue;
                }

                if (highest is [.., var last] && last.Space == space.Key && last.Version == newest.Version && last.Range.TryJoin(piece) is { } joined)
                {
                    highest[^1] = last with { Range = joined };
                }
                else
                {
                    highest.Add(newest with { Range = piece });
                }
            }
        }

        return [.. highest];
    }
}
