using Microsoft.AspNetCore.Http;

namespace ActorPhysics.Http;

/// <summary>How entities are called from HTTP requests. Set it with <c>services.Configure</c>. See docs/entities-http.md.</summary>
public sealed class EntityHttpOptions
{
    /// <summary>
    /// Says whose <c>Idempotency-Key</c> a request has: a text that is the same in every repeat, and that no other caller has. If it returns null or
    /// an empty text, the key of a signed-in caller is refused, and any other caller is anonymous. By default the user's claims decide.
    /// </summary>
    public Func<HttpContext, string?>? CallerOf { get; set; }
}
