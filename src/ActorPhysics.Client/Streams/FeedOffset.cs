using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using ActorPhysics.Core.Space;

namespace ActorPhysics.Client.Streams;

/// <summary>
/// How far a feed has been read: one position for each key range of the space. It stays valid through splits, merges and moves.
/// Store it as text, and use it only with the space that it came from. It also tells whether that space still has the events that were read.
/// </summary>
public sealed class FeedOffset : IEquatable<FeedOffset>, IComparable<FeedOffset>
{
    // Invariant: the ranges are in order and cover the key space.
    private readonly KeyRange[] _ranges;
    private readonly UInt128[] _positions;

    internal FeedOffset(KeyRange[] ranges, UInt128[] positions) => (_ranges, _positions) = (ranges, positions);

    /// <summary>Before all events.</summary>
    public static FeedOffset Start { get; } = new([KeyRange.All], [UInt128.Zero]);

    /// <summary>It does not count in comparisons.</summary>
    internal FeedHistory History { get; init; } = FeedHistory.Unknown;

    /// <summary>The text without the history, which release 0.4.0 can read: each position, followed by the end of its range.</summary>
    internal string Positions =>
        "v1" + string.Concat(Segments().Select(each => string.Create(CultureInfo.InvariantCulture, $"-{each.Position:x}-{Format(each.Range.To)}")));

    /// <exception cref="FormatException">The text is not a result of <see cref="ToString"/>.</exception>
    public static FeedOffset Parse(string text) => TryParse(text, out FeedOffset? offset) ? offset : throw new FormatException($"'{text}' is not a feed offset.");

    public static bool TryParse([NotNullWhen(true)] string? text, [NotNullWhen(true)] out FeedOffset? offset)
    {
        offset = null;
        if (text?.Split(FeedHistory.Mark, 2) is not [var head, ..] || !FeedHistory.TryParse(text.AsSpan(head.Length), out FeedHistory? history))
        {
            return false;
        }

        if (head.Split('-') is not ["v1", .. var words, "end"] || words.Length % 2 == 0)
        {
            return false;
        }

        var ranges = new KeyRange[(words.Length + 1) / 2];
        var positions = new UInt128[ranges.Length];
        for (int i = 0; i < ranges.Length; i++)
        {
            bool isLast = i == ranges.Length - 1;
            KeyPoint? to = isLast ? null : ParsePoint(words[(2 * i) + 1]);
            if ((!isLast && to is null) || KeyRange.TryCreate(i == 0 ? null : ranges[i - 1].To, to) is not { } range
                || !UInt128.TryParse(words[2 * i], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out positions[i]))
            {
                return false;
            }

            ranges[i] = range;
        }

        offset = new FeedOffset(ranges, positions) { History = history };
        return true;
    }

    /// <summary>The text to store. Its length grows with the number of shards.</summary>
    public override string ToString() => Positions + History;

    /// <summary>A total order in which the offsets of one reading rise. Between separate readings, a higher offset need not have seen more.</summary>
    public int CompareTo(FeedOffset? other)
    {
        if (other is null)
        {
            return 1;
        }

        int mine = 0, theirs = 0;
        while (true)
        {
            (KeyPoint? myEnd, KeyPoint? theirEnd) = (_ranges[mine].To, other._ranges[theirs].To);
            int order = _positions[mine].CompareTo(other._positions[theirs]);
            if (order != 0 || (myEnd is null && theirEnd is null))
            {
                return order;
            }

            mine += theirEnd is null || myEnd <= theirEnd ? 1 : 0;
            theirs += myEnd is null || theirEnd <= myEnd ? 1 : 0;
        }
    }

    public bool Equals(FeedOffset? other) => CompareTo(other) == 0;
    public override bool Equals(object? obj) => Equals(obj as FeedOffset);
    public override int GetHashCode() => _positions.Max().GetHashCode();
    public static bool operator ==(FeedOffset? a, FeedOffset? b) => Comparer<FeedOffset>.Default.Compare(a, b) == 0;
    public static bool operator !=(FeedOffset? a, FeedOffset? b) => !(a == b);
    public static bool operator <(FeedOffset? a, FeedOffset? b) => Comparer<FeedOffset>.Default.Compare(a, b) < 0;
    public static bool operator >(FeedOffset? a, FeedOffset? b) => b < a;
    public static bool operator <=(FeedOffset? a, FeedOffset? b) => !(b < a);
    public static bool operator >=(FeedOffset? a, FeedOffset? b) => !(a < b);

    internal FeedOffset With(FeedHistory history) => new(_ranges, _positions) { History = history };

    /// <summary>The ranges, with neighbours at the same position joined.</summary>
    internal List<(KeyRange Range, UInt128 Position)> Segments()
    {
        List<(KeyRange Range, UInt128 Position)> segments = [];
        for (int i = 0; i < _ranges.Length; i++)
        {
            if (i > 0 && _positions[i] == _positions[i - 1])
            {
                segments[^1] = (segments[^1].Range.JoinedWith(_ranges[i]), _positions[i]);
            }
            else
            {
                segments.Add((_ranges[i], _positions[i]));
            }
        }

        return segments;
    }

    private static string Format(KeyPoint? end) => end is not { } point ? "end"
        : point.Kind == ShardingKind.Hash ? string.Create(CultureInfo.InvariantCulture, $"h{point.Hash.Value:x}")
        : $"k{Convert.ToHexStringLower(point.Key.Bytes)}";

    private static KeyPoint? ParsePoint(string word) => word switch
    {
        ['h', .. var hex] when ulong.TryParse(hex, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong hash) => KeyPoint.At(new HashPoint(hash)),
        ['k', .. var hex] when hex.Length % 2 == 0 && hex.All(char.IsAsciiHexDigit) => KeyPoint.At(new SpaceKey([.. Convert.FromHexString(hex)])),
        _ => null,
    };
}
