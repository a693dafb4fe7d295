using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Types;

/// <summary>A message, question or call that is encoded, and not yet part of an outcome.</summary>
/// <param name="Entity">The receiver's class; null for another system.</param>
/// <param name="Copy">The request as its receiver reads it. Null except in a unit test.</param>
internal sealed record PreparedSend(Send Send, Type? Entity, string Target, object? Copy);
