using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Core.Transactions;

/// <summary>A range that takes no new prepares until then, in log time.</summary>
internal readonly record struct HandoffBar(KeyRange Range, ShardingKind Kind, LogTime Until);
