using Google.Protobuf;

namespace ActorPhysics.Entities.Calls;

/// <summary>A result that the caller of a transaction encodes itself. Its receipt holds exactly these bytes.</summary>
internal sealed record EncodedResult(ByteString Bytes);
