using System.Collections.Immutable;
using ActorPhysics.Protocol.Placement;

namespace ActorPhysics.Protocol.ControlPlane;

/// <summary>Which spaces split by themselves, and within which bounds.</summary>
internal sealed record SplitPolicy
{
    public ImmutableArray<string> Spaces { get; init; } = [];

    /// <summary>A shard whose state is larger is split.</summary>
    public ByteSize SplitAbove { get; init; } = new(32 * 1024 * 1024);

    /// <summary>A space is split into no more shards than this.</summary>
    public int MostShards { get; init; } = 256;

    /// <summary>No node may have failed, started or stopped for so many planning periods. That keeps splits out of a deployment.</summary>
    public int CalmPeriods { get; init; } = 30;

    /// <summary>A larger shard is left to an operator, because a split pauses the shard's nodes for a time that grows with its size.</summary>
    public long LargestBytes => 2 * SplitAbove.Bytes;
}
