using System.Security.Claims;
using ActorPhysics.Client;
using ActorPhysics.Entities;
using ActorPhysics.Http;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Microsoft.AspNetCore.Http;

/// <summary>Entities behind HTTP. See docs/entities-http.md.</summary>
public static partial class EntityHttpExtensions
{
    /// <summary>Calls the entity under the request's <c>Idempotency-Key</c>, if it has one. Each signed-in user has keys of their own.</summary>
    public static Task<TReply> AskAsync<TReply>(this EntityRef entity, IRequest<TReply> request, HttpContext http) => entity.AskAsync(request, KeyOf(http), http.RequestAborted);

    /// <inheritdoc cref="AskAsync{TReply}"/>
    public static Task AskAsync(this EntityRef entity, object request, HttpContext http) => entity.AskAsync(request, KeyOf(http), http.RequestAborted);

    /// <summary>Runs a transaction under the request's <c>Idempotency-Key</c>, if it has one. Another URL or <paramref name="request"/> under the same key is refused.</summary>
    public static Task<T> TransactAsync<TRequest, T>(this EntityClient entities, HttpContext http, TRequest request, Func<EntityTransaction, Task<T>> body) =>
        entities.TransactAsync(KeyOf(http), Posted<TRequest>.To(http.Request, request), body, http.RequestAborted);

    /// <inheritdoc cref="TransactAsync{TRequest, T}"/>
    public static Task TransactAsync<TRequest>(this EntityClient entities, HttpContext http, TRequest request, Func<EntityTransaction, Task> body) =>
        entities.TransactAsync(KeyOf(http), Posted<TRequest>.To(http.Request, request), body, http.RequestAborted);

    /// <summary>Serves <see cref="EntityStates{TState}.WatchAsync"/> as server-sent events, resumed by <c>Last-Event-ID</c>.</summary>
    /// <param name="view">What to show of a state; all of it by default.</param>
    public static IResult WatchAsEvents<TState>(this EntityStates<TState> states, string id, Func<TState, object>? view = null)
        where TState : class => new WatchResult<TState>((after, cancellation) => states.WatchAsync(id, after, cancellation), view);

    /// <summary>Serves <see cref="EntityStates{TState}.WatchAllAsync"/> as server-sent events, resumed by <c>Last-Event-ID</c>.</summary>
    /// <inheritdoc cref="WatchAsEvents"/>
    public static IResult WatchAllAsEvents<TState>(this EntityStates<TState> states, string prefix = "", Func<TState, object>? view = null)
        where TState : class => new WatchResult<TState>((after, cancellation) => states.WatchAllAsync(prefix, after, cancellation), view);

    /// <summary>Turns each <see cref="RequestException"/> into problem details (RFC 9457). What is not the caller's fault is logged, and not shown.</summary>
    public static IApplicationBuilder UseEntityProblemDetails(this IApplicationBuilder app) => app.Use(async (http, next) =>
    {
        try
        {
            await next(http).ConfigureAwait(false);
        }
        catch (RequestException) when (http.RequestAborted.IsCancellationRequested)
        {
            http.Abort();
        }
        catch (Exception fault) when (fault is RequestException or ObjectDisposedException { ObjectName: nameof(ActorPhysicsClient) } && !http.Response.HasStarted)
        {
            RequestException failure = fault as RequestException ?? new OutcomeUnknownException(UnknownCause.ClientClosed, "The node has stopped.");
            (int status, string detail) = ProblemOf(failure);
            if (status >= StatusCodes.Status500InternalServerError)
            {
                RequestFailed(http.RequestServices.GetRequiredService<ILoggerFactory>().CreateLogger("ActorPhysics.Http"), failure, http.Request.Path);
            }

            http.Response.Headers.RetryAfter = status == StatusCodes.Status503ServiceUnavailable ? "1" : null;
            await TypedResults.Problem(detail, statusCode: status, extensions: [new("mayHaveTakenEffect", failure.MayHaveTakenEffect)]).ExecuteAsync(http).ConfigureAwait(false);
        }
    });

    private static (int Status, string Detail) ProblemOf(RequestException failure) => failure switch
    {
        RefusedException => (StatusCodes.Status409Conflict, failure.Message),
        EntityException { Failure: EntityFailure.InvalidRequest } => (StatusCodes.Status400BadRequest, failure.Message),
        EntityException { Failure: EntityFailure.Cliff } => (StatusCodes.Status410Gone, failure.Message),
        EntityException { Failure: EntityFailure.TooLarge } => (StatusCodes.Status413PayloadTooLarge, failure.Message),
        EntityException { Failure: EntityFailure.KeyReused } => (StatusCodes.Status422UnprocessableEntity, failure.Message),
        EntityException { Failure: EntityFailure.HandlerFailed or EntityFailure.NotStorable } => (StatusCodes.Status500InternalServerError, "The request failed, and changed nothing."),
        { MayHaveTakenEffect: true } => (StatusCodes.Status504GatewayTimeout, "The request may have taken effect. It is safe to repeat only under the same Idempotency-Key."),
        _ => (StatusCodes.Status503ServiceUnavailable, "The request cannot be served now, and changed nothing."),
    };

    private static string? KeyOf(HttpContext http)
    {
        string? key = http.Request.Headers["Idempotency-Key"] switch
        {
            [] => null,
            [['"', .. var quoted, '"']] => quoted,
            [var plain] => plain,
            _ => throw new EntityException(EntityFailure.InvalidRequest, "The request has more than one Idempotency-Key."),
        };

        // No header holds a line break, so nobody can spell another user's key.
        return key is { Length: > 0 } && (http.User.FindFirstValue(ClaimTypes.NameIdentifier) ?? http.User.FindFirstValue("sub") ?? http.User.Identity?.Name) is { } user ? $"{user}\n{key}" : key;
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "The request to {Path} failed")]
    private static partial void RequestFailed(ILogger logger, Exception failure, PathString path);

    private sealed record Posted<TRequest>(string Target, TRequest? Request)
    {
        public static Posted<TRequest> To(HttpRequest http, TRequest request) => new($"{http.Method} {http.Path}{http.QueryString}", request);
    }
}
