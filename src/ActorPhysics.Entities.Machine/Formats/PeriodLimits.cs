using System.IO.Hashing;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Machine;

/// <summary>How much a shard records of missed and failed periods.</summary>
internal static class PeriodLimits
{
    /// <summary>It decides replicated state, so it cannot change.</summary>
    public const int MaxLetters = 16;

    /// <summary>A leader counts no more missed times of a calendar at once.</summary>
    public const int MaxCounted = 100_000;
}
