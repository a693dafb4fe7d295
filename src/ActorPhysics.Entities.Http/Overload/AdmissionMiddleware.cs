using System.Collections.Concurrent;
using ActorPhysics.Entities.Http.Idempotency;
using ActorPhysics.Entities.Overload;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace ActorPhysics.Entities.Http.Overload;

/// <summary>Passes the requests of a route through the gate, from when the route first uses the cluster.</summary>
internal sealed class AdmissionMiddleware(RequestDelegate next, AdmissionGate gate)
{
    private const int MaxRoutes = 4096;

    // A refusal must cost far less than the request would.
    private static readonly byte[] Refusal =
    [
        .. """{"type":"https://tools.ietf.org/html/rfc9110#section-15.6.4","title":"Service Unavailable","status":503,"""u8,
        .. "\"detail\":\"The service is overloaded. The request has not run, and changed nothing.\",\"mayHaveTakenEffect\":false}"u8,
    ];

    private readonly ConcurrentDictionary<object, GatedRoute> _routes = [];

    /// <summary>Returns the tenant of the running request; null if it has none.</summary>
    public Func<string?>? FindTenant { get; init; }

    /// <summary>Called for each request that is answered with 503.</summary>
    public Action? OnRefused { get; init; }

    /// <summary>A breakpoint would look like overload.</summary>
    public Task InvokeAsync(HttpContext http) => Debugging.IsOn ? next(http) : AdmitAsync(http);

    private async Task AdmitAsync(HttpContext http)
    {
        Endpoint? endpoint = http.GetEndpoint();
        bool? isCounted = endpoint?.Metadata.GetMetadata<AdmissionMetadata>()?.IsCounted;
        object key = KeyOf(http);
        GatedRoute? route = _routes.GetValueOrDefault(key);
        if (isCounted == false || route is { ServesStreams: true })
        {
            await next(http).ConfigureAwait(false);
            return;
        }

        var visit = new Visit(route is null ? RouteAdder(key, endpoint) : null);
        if (route is not null && (http.RequestAborted.IsCancellationRequested
            || !await gate.EnterAsync(visit, route, CallerOf(http), http.RequestAborted).ConfigureAwait(false)))
        {
            await RefuseAsync(http).ConfigureAwait(false);
            return;
        }

        if (route?.ServesStreams is null && !http.Response.HasStarted)
        {
            NoteKindOfResponse(http, key);
        }

        visit.WatchCalls(asksActors: isCounted == true);
        try
        {
            await next(http).ConfigureAwait(false);
        }
        finally
        {
            gate.Leave(visit);
        }
    }

    /// <summary>Before <c>UseRouting</c> there is no endpoint, and the path's first segment stands in for it.</summary>
    private static object KeyOf(HttpContext http) =>
        http.GetEndpoint() ?? (object)(http.Request.Method, http.Request.Path.Value?.Split('/', 3).ElementAtOrDefault(1));

    private static bool IsStream(HttpContext http) => http.Response.StatusCode == StatusCodes.Status101SwitchingProtocols
        || HttpMethods.IsConnect(http.Request.Method)
        || http.Response.ContentType?.StartsWith("text/event-stream", StringComparison.OrdinalIgnoreCase) == true;

    private async Task RefuseAsync(HttpContext http)
    {
        if (http.RequestAborted.IsCancellationRequested)
        {
            http.Abort();
            return;
        }

        OnRefused?.Invoke();
        http.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
        http.Response.Headers.RetryAfter = "1";
        http.Response.ContentType = "application/problem+json";
        http.Response.ContentLength = Refusal.Length;
        await http.Response.Body.WriteAsync(Refusal, CancellationToken.None).ConfigureAwait(false);
    }

    /// <summary>Without a tenant, the URL stands for whom a request is about.</summary>
    private string CallerOf(HttpContext http) =>
        FindTenant?.Invoke() ?? CallerIdentity.TenantOf(http.User)
        ?? http.Request.Path.Value + http.Request.QueryString.Value;

    private void NoteKindOfResponse(HttpContext http, object key) => http.Response.OnStarting(() =>
    {
        if (http.Response.StatusCode < StatusCodes.Status400BadRequest)
        {
            _routes.GetValueOrDefault(key)?.ServesStreams ??= IsStream(http);
        }

        return Task.CompletedTask;
    });

    // In a flood no request may end for seconds, so the route cannot wait for that.
    private Action RouteAdder(object key, Endpoint? endpoint) => () =>
    {
        if (_routes.Count < MaxRoutes)
        {
            // A path may hold personal data, so it labels no metric.
            _routes.TryAdd(key, new GatedRoute((endpoint as RouteEndpoint)?.RoutePattern.RawText ?? ""));
        }
    };
}

/// <summary>Says whether an endpoint passes through admission, whatever calls it makes.</summary>
internal sealed record AdmissionMetadata(bool IsCounted);
