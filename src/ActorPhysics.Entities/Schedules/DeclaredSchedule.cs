using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Schedules;

/// <summary>A schedule as this build registers it.</summary>
internal sealed record DeclaredSchedule(Schedule Times, Type Receiver, Func<DateTimeOffset, (string Id, object Message)> Create, bool CatchesUp);
