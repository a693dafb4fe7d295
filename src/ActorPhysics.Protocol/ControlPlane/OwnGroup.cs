using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;

namespace ActorPhysics.Protocol.ControlPlane;

/// <summary>The config group as its leader knows it. Its members are in its log, and no part of <see cref="ConfigState"/>.</summary>
/// <param name="Configuration">The newest one.</param>
internal sealed record OwnGroup(NodeId Leader, GroupConfiguration Configuration, bool IsCommitted);
