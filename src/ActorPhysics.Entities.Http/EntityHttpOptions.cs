using ActorPhysics.Entities.Overload;
using Microsoft.AspNetCore.Http;

namespace ActorPhysics.Http;

/// <summary>How entities are called from HTTP requests. Set it with <c>services.Configure</c>. See docs/guide/entities-http.md.</summary>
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

    /// <summary>
    /// How long a request to an overloaded service may wait for its turn before a 503. Half a second by default.
    /// <see cref="Timeout.InfiniteTimeSpan"/> lets every request run at once. See docs/guide/overload.md.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">It is below 10 milliseconds, or above a minute.</exception>
    public TimeSpan WaitBudget
    {
        get;
        set
        {
            if (value != Timeout.InfiniteTimeSpan)
            {
                ArgumentOutOfRangeException.ThrowIfLessThan(value, TimeSpan.FromMilliseconds(10), nameof(WaitBudget));
                ArgumentOutOfRangeException.ThrowIfGreaterThan(value, TimeSpan.FromMinutes(1), nameof(WaitBudget));
            }

            field = value;
        }
    } = AdmissionGate.DefaultBudget;
}
