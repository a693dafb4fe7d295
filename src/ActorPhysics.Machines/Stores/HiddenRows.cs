using ActorPhysics.Core.Space;

namespace ActorPhysics.Machines.Stores;

/// <summary>The rows of a range of hash points, which lie in a shard's store although it does not own them. Any thread may use it.</summary>
/// <param name="IsWholeShard">The store has no other moving rows.</param>
internal sealed record HiddenRows(IRowLayout Layout, KeyRange Range, bool IsWholeShard)
{
    /// <summary>Hides the moving rows outside the range instead.</summary>
    public bool IsInverted { get; init; }

    public bool Contains(ReadOnlySpan<byte> key) =>
        key[0] >= Layout.FirstMovingTable && Range.Contains(ShardingKind.Hash, Layout.OwnerOf(key)) != IsInverted;

    /// <summary>An earlier end for a scan that would find only hidden rows from there on; null if there is none.</summary>
    public byte[]? EndOfScan(ReadOnlySpan<byte> to) =>
        IsWholeShard && !IsInverted && (to.IsEmpty || to[0] >= Layout.FirstMovingTable) ? [Layout.FirstMovingTable] : null;
}
