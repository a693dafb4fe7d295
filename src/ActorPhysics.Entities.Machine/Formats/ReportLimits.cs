using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Machine;

/// <summary>The bounds of a shard's report on its types.</summary>
internal static class ReportLimits
{
    public const int MaxRows = 100;
}
