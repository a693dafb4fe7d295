using System.Collections.Immutable;
using System.ComponentModel;
using ActorPhysics.Core;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;

namespace ActorPhysics.Protocol.Transactions;

/// <summary>A range that takes no new prepares until then, in log time.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct HandoffBar(KeyRange Range, ShardingKind Kind, LogTime Until);
