using System.Text;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Formats;

/// <summary>What callers and shards must agree on about the result of a scan.</summary>
internal static class ScanRules
{
    /// <summary>
    /// What a transaction's check compares. Votes depend on it, and so on what a scan of a partition returns.
    /// </summary>
    public static ScanPage ToCheck(ScanPage page) => new()
    {
        Rows = { page.Rows.Select(WithoutState) },
        HasMore = page.HasMore,
        IsIndexIncomplete = page.IsIndexIncomplete,
        Stamps = { page.Stamps.Select(static row => new StampRow { Stamp = row.Stamp }) },
        HasAllStamps = page.HasAllStamps,
        Outdated = { page.Outdated.Select(WithoutState) },
        HasAllOutdated = page.HasAllOutdated,
        PassedThrough = page.PassedThrough,
        OutdatedThrough = page.OutdatedThrough,
    };

    /// <summary>The row that a scan without a limit returns for this state; null if it returns none.</summary>
    public static EntityRow? Select(Scan scan, ByteString key, ByteString state)
    {
        if (state.IsEmpty || !key.Span.StartsWith(scan.Prefix.Span))
        {
            return null;
        }

        var row = new EntityRow { Key = key, State = state };
        if (scan.Range is not { } range)
        {
            bool isWanted = key.Span.SequenceCompareTo(scan.After.Span) > 0
                && (scan.Keys.Count == 0 || scan.Keys.Contains(key));
            return isWanted && (scan.Index.Length == 0 || HasValue(scan, state)) ? row : null;
        }

        if (SortKeys.Of(scan.Index, state.Span, out _) is not { } sortKey)
        {
            return null;
        }

        row.Position = ByteString.CopyFrom(SortKeys.PositionOf(sortKey, key.Span, range.IsDescending));
        ReadOnlySpan<byte> position = row.Position.Span;
        return position.SequenceCompareTo(range.From.Span) >= 0 && position.SequenceCompareTo(range.To.Span) < 0
            ? row
            : null;
    }

    private static bool HasValue(Scan scan, ByteString state) => scan.Index == StateStamp.IndexName
        ? scan.Value.Span.SequenceEqual(StateStamp.Of(state.Span))
        : IndexValues.ValuesIn(state.Span, Encoding.UTF8.GetBytes(scan.Index))
            .Exists(value => scan.Value.Span.SequenceEqual(value));

    private static EntityRow WithoutState(EntityRow row) =>
        new() { Key = row.Key, Version = row.Version, Position = row.Position };
}
