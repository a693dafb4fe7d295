using ActorPhysics.Client;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Http;
using ActorPhysics.Entities.Http.Idempotency;
using ActorPhysics.Entities.Http.Overload;
using ActorPhysics.Entities.Overload;
using ActorPhysics.Http;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Microsoft.AspNetCore.Http;

/// <summary>Entities behind HTTP. See docs/guide/entities-http.md.</summary>
public static class EntityHttpExtensions
{
    /// <summary>Calls the entity under the request's <c>Idempotency-Key</c>, if it has one. Each signed-in caller has keys of their own.</summary>
    public static Task<TReply> AskAsync<TReply>(this EntityRef entity, IRequest<TReply> request, HttpContext http) =>
        KeyedRequest.Of(http)?.AskAsync<TReply>(entity, request) ?? entity.AskAsync(request, cancellation: http.RequestAborted);

    /// <inheritdoc cref="AskAsync{TReply}"/>
    public static Task AskAsync(this EntityRef entity, object request, HttpContext http) =>
        KeyedRequest.Of(http)?.AskAsync<object?>(entity, request) ?? entity.AskAsync(request, cancellation: http.RequestAborted);

    /// <summary>Runs a transaction under the request's <c>Idempotency-Key</c>, if it has one. Another URL or <paramref name="request"/> under the same key is refused.</summary>
    public static Task<T> TransactAsync<TRequest, T>(
        this EntityClient entities, HttpContext http, TRequest request, Func<EntityTransaction, Task<T>> body)
    {
        ArgumentNullException.ThrowIfNull(body);
        return KeyedRequest.Of(http)?.TransactAsync(entities, request, body) ?? entities.TransactAsync(body, http.RequestAborted);
    }

    /// <inheritdoc cref="TransactAsync{TRequest, T}"/>
    public static Task TransactAsync<TRequest>(this EntityClient entities, HttpContext http, TRequest request, Func<EntityTransaction, Task> body)
    {
        ArgumentNullException.ThrowIfNull(body);
        return entities.TransactAsync<TRequest, bool>(http, request, async transaction =>
        {
            await body(transaction).ConfigureAwait(true);
            return true;
        });
    }

    /// <summary>
    /// Returns an id for something that this request creates. A repeat by the same caller under the same <c>Idempotency-Key</c> gets the same id, so
    /// it is no secret from whoever knows the key. Without a key, each request gets a random one.
    /// </summary>
    /// <param name="name">Tells several ids of one request apart. Within a request, the same name gives the same id.</param>
    public static Guid RepeatableId(this HttpContext http, string name = "")
    {
        ArgumentNullException.ThrowIfNull(name);
        return RepeatableIds.Of(http).Draw(http, name);
    }

    /// <summary>Serves <see cref="EntityStates{TState}.WatchAsync"/> as server-sent events, resumed by <c>Last-Event-ID</c>.</summary>
    /// <param name="view">What to show of a state; all of it by default.</param>
    public static IResult WatchAsEvents<TState>(this EntityStates<TState> states, string id, Func<TState, object>? view = null)
        where TState : class => new WatchResult<TState>(states, (each, after, cancellation) => each.WatchAsync(id, after, cancellation), view, id);

    /// <summary>Serves <see cref="EntityStates{TState}.WatchAllAsync"/> as server-sent events, resumed by <c>Last-Event-ID</c>.</summary>
    /// <inheritdoc cref="WatchAsEvents"/>
    public static IResult WatchAllAsEvents<TState>(this EntityStates<TState> states, string prefix = "", Func<TState, object>? view = null)
        where TState : class => new WatchResult<TState>(states, (each, after, cancellation) => each.WatchAllAsync(prefix, after, cancellation), view);

    /// <summary>Serves <see cref="EntityRef.FollowProgressAsync"/> as server-sent events, resumed by <c>Last-Event-ID</c>.</summary>
    /// <param name="destination">Only the calls to this destination.</param>
    /// <param name="name">Only the calls with this <see cref="CallOptions.Name"/>.</param>
    public static IResult ProgressAsEvents(this EntityRef entity, string? destination = null, string? name = null)
    {
        ArgumentNullException.ThrowIfNull(entity);
        return new ProgressResult(entity.NewProgressReader(destination, name));
    }

    /// <summary>
    /// Turns each <see cref="RequestException"/> into problem details (RFC 9457). What is not the caller's fault is logged, and not shown.
    /// It gives each call and transaction the request's <c>Idempotency-Key</c>.
    /// It also refuses the requests that an overloaded service cannot begin within
    /// <see cref="EntityHttpOptions.WaitBudget"/>.
    /// </summary>
    public static IApplicationBuilder UseEntityProblemDetails(this IApplicationBuilder app)
    {
        ArgumentNullException.ThrowIfNull(app);
        EntityHttpOptions options = app.ApplicationServices.GetService<IOptions<EntityHttpOptions>>()?.Value ?? new EntityHttpOptions();
        if (options.WaitBudget != Timeout.InfiniteTimeSpan)
        {
            // The application's clock may be one that a test stops or skips.
            var gate = new AdmissionGate(options.WaitBudget, TimeProvider.System);
            EntityClient? known = null;
            EntityClient? FindClient() => known ??= app.ApplicationServices.GetService<EntityClient>();
            app.Use(next => new AdmissionMiddleware(next, gate)
            {
                FindTenant = () => RequestValues.All.Count == 0 ? null : AdmissionClient.TenantOf(FindClient()),
                OnRefused = () => AdmissionClient.CountRefusal(FindClient()),
            }.InvokeAsync);
        }

        return app.Use(RequestScope.InvokeAsync).Use(Problems.ExplainFailuresAsync);
    }
}
