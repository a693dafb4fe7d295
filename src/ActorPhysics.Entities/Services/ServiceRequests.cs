using System.Text.Json;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Services;

/// <summary>Stores the request of a call for its two audiences: whole for our own code, and as ordinary JSON for other systems.</summary>
internal static class ServiceRequests
{
    /// <summary>The ordinary JSON is fixed here, because a receiver refuses a key that comes back with another body.</summary>
    /// <exception cref="EntityException">The request is too large, or cannot be written in one of the two forms.</exception>
    public static Message ToMessage(string name, object request)
    {
        ValueCodec codec = ValueCodec.OfServiceRequest(request.GetType());
        ByteString stored = codec.EncodeEscaped(request);
        ByteString ordinary = ToOrdinaryJson(request);
        ByteString body = ServiceJson.Default.HalfPairs.Restore(ordinary, request);
        return CallBodies.Shrink(body == ordinary && (ordinary == stored || HoldsAllData(ordinary, stored, codec))
            ? new Message { Name = name, Json = body }
            : new Message { Name = name, Json = JsonEscapes.Compact(stored), Answer = new ServiceAnswer { Body = body } });
    }

    /// <exception cref="EntityException">This build would lose a part of the request.</exception>
    public static object Read(Type type, ReadOnlyMemory<byte> stored)
    {
        try
        {
            return ValueCodec.Of(type, JsonRole.Request).Decode(stored.Span)!;
        }
        catch (EntityException)
        {
            // A call may hold what a request to an entity may not, such as null in a string that is not nullable.
            object request = ValueCodec.OfServiceRequest(type).Decode(stored.Span)!;
            JsonElement written = JsonElement.Parse(stored.Span);
            if (IsPartOf(written, JsonElement.Parse(ValueCodec.OfServiceRequest(type).Encode(request).Span))
                || IsPartOf(written, JsonElement.Parse(ToOrdinaryJson(request).Span)))
            {
                return request;
            }

            throw;
        }
    }

    /// <exception cref="EntityException">The request is too large, or System.Text.Json cannot write it.</exception>
    public static ByteString ToOrdinaryJson(object request)
    {
        ByteString json;
        try
        {
            json = UnsafeByteOperations.UnsafeWrap(JsonSerializer.SerializeToUtf8Bytes(request, ServiceJson.Default.Options));
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            string member = Subject() + ServiceJson.Default.FindUnwritable(request);
            throw new EntityException(EntityFailure.NotStorable, $"{member} cannot be written for another system: {fault.Message}", fault);
        }

        const int Limit = EntityRequests.MaxValueBytes;
        int bytes = json.Length <= Limit ? json.Length : JsonEscapes.SizeOf(json);
        return bytes <= Limit
            ? json
            : throw new EntityException(EntityFailure.TooLarge, $"{Subject()} has {bytes} bytes of JSON, and the limit is {Limit}.");

        string Subject() => $"The request {TypeShape.NameOf(request.GetType())}";
    }

    private static bool HoldsAllData(ByteString ordinary, ByteString stored, ValueCodec codec)
    {
        try
        {
            // A member that the JSON lacks may equal its initial value today, and differ from it tomorrow.
            return IsPartOf(JsonElement.Parse(stored.Span), JsonElement.Parse(ordinary.Span))
                && codec.EncodeEscaped(codec.Decode(ordinary.Span)) == stored;
        }
        catch (EntityException)
        {
            return false;
        }
    }

    /// <summary>Compares the names of members, at every depth.</summary>
    private static bool IsPartOf(JsonElement part, JsonElement whole) => part.ValueKind switch
    {
        JsonValueKind.Object => whole.ValueKind == JsonValueKind.Object
            && part.EnumerateObject().All(member => whole.TryGetProperty(member.Name, out JsonElement same) && IsPartOf(member.Value, same)),
        JsonValueKind.Array => whole.ValueKind == JsonValueKind.Array
            && part.GetArrayLength() == whole.GetArrayLength()
            && part.EnumerateArray().Zip(whole.EnumerateArray()).All(pair => IsPartOf(pair.First, pair.Second)),
        _ => true,
    };
}
