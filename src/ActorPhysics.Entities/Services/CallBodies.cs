using ActorPhysics.Entities.Formats;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Services;

/// <summary>
/// Stores the body of a call without its escapes. Invariant: the other system gets the same bytes for a request from every release that takes it,
/// because it may refuse a key that comes back with another body. See docs/design/stored-form.md.
/// </summary>
internal static class CallBodies
{
    private const int MinPackedBytes = 1024;

    /// <summary>What the other system gets.</summary>
    public static ByteString Of(Message call) => call.IsPacked ? JsonEscapes.Unpack(StoredIn(call)) : StoredIn(call);

    /// <param name="call">With its body in the escaped spelling.</param>
    public static Message Shrink(Message call)
    {
        ByteString body = StoredIn(call);
        if (body.Length > EntityRequests.MaxValueBytes)
        {
            // No earlier release has sent this request.
            Store(call, JsonEscapes.Compact(body), isPacked: false);
        }
        else if (body.Length >= MinPackedBytes && JsonEscapes.TryPack(body) is { } packed)
        {
            Store(call, packed, isPacked: true);
        }

        return call;
    }

    private static ByteString StoredIn(Message call) => call.Answer?.Body ?? call.Json;

    private static void Store(Message call, ByteString body, bool isPacked)
    {
        call.IsPacked = isPacked;
        if (call.Answer is null)
        {
            call.Json = body;
        }
        else
        {
            call.Answer.Body = body;
        }
    }
}
