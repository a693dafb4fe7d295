using System.Collections.Immutable;
using ActorPhysics.Protocol.Placement;

namespace ActorPhysics.Protocol.ControlPlane;

/// <summary>Which spaces split by themselves, and within which bounds.</summary>
internal sealed record SplitPolicy
{
    public const long DefaultBytes = 32 * 1024 * 1024;
    public const long DefaultCopyingBytes = 1024 * 1024 * 1024;

    public ImmutableArray<string> Spaces { get; init; } = [];

    /// <summary>A shard whose state is larger is split.</summary>
    public ByteSize SplitAbove { get; init; } = new(DefaultBytes);

    /// <summary>The same for a shard on disk whose rows are copied ahead, which can be far larger. Null if it has no limit of its own.</summary>
    public ByteSize? SplitCopyingAbove { get; init; }

    /// <summary>A space is split into no more shards than this.</summary>
    public int MostShards { get; init; } = 256;

    /// <summary>No node may have failed, started or stopped for so many planning periods. That keeps splits out of a deployment.</summary>
    public int CalmPeriods { get; init; } = 30;

    /// <summary>A larger shard that cannot copy ahead is left to an operator, because the pause of its split grows with it.</summary>
    public long LargestBytes => 2 * SplitAbove.Bytes;
}
