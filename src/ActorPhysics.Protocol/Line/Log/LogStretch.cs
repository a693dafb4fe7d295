using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Protocol.Line.Log;

/// <summary>The entries after <paramref name="Parent"/> up to <paramref name="Last"/>, all of the last one's epoch.</summary>
internal readonly record struct LogStretch(LogPosition Parent, LogPosition Last);
