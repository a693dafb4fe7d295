using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Nodes.Replicas.Codecs;

/// <summary>A serving shard that, by the config group's record, has a member on a certain node.</summary>
/// <param name="IsOnlyCopy">Whether no other node holds its data.</param>
internal readonly record struct ExpectedShard(GroupId Group, string Name, bool IsOnlyCopy);
