using Google.Protobuf;

namespace ActorPhysics.Entities.Types;

/// <summary>What a handler has done up to a moment. Two are equal if the code between them has only read.</summary>
/// <param name="Effects">Counts messages, calls, timers, events and changes of collections.</param>
internal readonly record struct HandlerChanges(ByteString State, int Effects, bool IsDeleted);
