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

    /// <summary>A quiet stream of events gets a comment after this time, so that no proxy cuts it. 15 seconds by default.</summary>
    /// <exception cref="ArgumentOutOfRangeException">It is below a millisecond, or above a day.</exception>
    public TimeSpan KeepAliveInterval
    {
        get;
        set
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(value, TimeSpan.FromMilliseconds(1));
            ArgumentOutOfRangeException.ThrowIfGreaterThan(value, TimeSpan.FromDays(1));
            field = value;
        }
    } = TimeSpan.FromSeconds(15);
}
