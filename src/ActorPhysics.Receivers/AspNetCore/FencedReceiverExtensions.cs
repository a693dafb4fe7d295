using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace ActorPhysics.Receivers.AspNetCore;

/// <summary>Effects received by a web service.</summary>
public static class FencedReceiverExtensions
{
    /// <summary>Everything below the path is carried out at most once for each idempotency key; see <see cref="FencedReceiverMiddlewareOptions"/>.</summary>
    /// <param name="path">Where effects arrive, for instance <c>/payouts</c>.</param>
    public static IApplicationBuilder UseFencedReceiver(
        this IApplicationBuilder application, PathString path, FencedReceiver receiver, FencedReceiverMiddlewareOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(application);
        ArgumentNullException.ThrowIfNull(receiver);
        return application.UseWhen(
            context => HttpMethods.IsPost(context.Request.Method) && context.Request.Path.StartsWithSegments(path, StringComparison.Ordinal),
            branch => branch.UseMiddleware<FencedReceiverMiddleware>(receiver, options ?? new FencedReceiverMiddlewareOptions()));
    }

    /// <summary>Returns the database transaction that the endpoint must use for its work.</summary>
    /// <exception cref="InvalidOperationException">The request did not come through <see cref="UseFencedReceiver"/>.</exception>
    public static IReceiptTransaction GetReceiptTransaction(this HttpContext context)
    {
        ArgumentNullException.ThrowIfNull(context);
        return context.Features.Get<IReceiptTransaction>() ?? throw new InvalidOperationException("this endpoint is not behind a fenced receiver");
    }
}
