namespace ActorPhysics.Core.Space;

/// <summary>
/// The keys of entities that lie together. "stock@warehouse/7:12" has the <em>scope</em> "stock@warehouse/7:", and the
/// <em>place</em> "warehouse/7", by which it is sharded. See docs/design/partitions.md.
/// </summary>
internal static class PartitionKeys
{
    /// <summary>What the keys of one type in one partition begin with; empty if the key has no partition.</summary>
    public static ReadOnlySpan<byte> ScopeOf(ReadOnlySpan<byte> key) =>
        key.IndexOfAny((byte)'@', (byte)'/') is >= 0 and var mark && key[mark] == '@'
            ? key[..(key.IndexOf((byte)':') + 1)]
            : [];

    /// <summary>A key without a partition is its own place.</summary>
    public static ReadOnlySpan<byte> PlaceOf(ReadOnlySpan<byte> key) =>
        ScopeOf(key) is { IsEmpty: false } scope && scope.IndexOf((byte)'@') is > 0 and var mark
            ? scope[(mark + 1)..^1]
            : key;
}
