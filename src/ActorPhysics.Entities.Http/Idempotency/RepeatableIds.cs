using Microsoft.AspNetCore.Http;

namespace ActorPhysics.Http.Idempotency;

/// <summary>The ids that an HTTP request draws.</summary>
internal static class RepeatableIds
{
    public static Guid Of(HttpContext http, string name)
    {
        if (KeyedRequest.Of(http) is not { } request)
        {
            lock (http.Features)
            {
                return (Guid)(http.Items[(typeof(RepeatableIds), name)] ??= Guid.NewGuid());
            }
        }

        Span<byte> bytes = request.Key.HashWith(http.Request.Method, http.Request.Path.Value ?? "", name).AsSpan(0, 16);

        // Version 8 and the variant of RFC 9562, for systems that check them.
        bytes[6] = (byte)((bytes[6] & 0x0F) | 0x80);
        bytes[8] = (byte)((bytes[8] & 0x3F) | 0x80);
        return new Guid(bytes, bigEndian: true);
    }
}
