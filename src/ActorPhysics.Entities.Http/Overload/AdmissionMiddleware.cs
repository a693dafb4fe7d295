using System.Collections.Concurrent;
using ActorPhysics.Entities.Overload;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace ActorPhysics.Entities.Http.Overload;

/// <summary>Passes each request through the gate of its route. A route has one from when it first uses the cluster.</summary>
internal sealed class AdmissionMiddleware(RequestDelegate next, TimeSpan budget, TimeProvider clock)
{
    private const int MaxRoutes = 4096;

    // A refusal must cost far less than the request would.
    private static readonly byte[] Refusal =
    [
        .. """{"type":"https://tools.ietf.org/html/rfc9110#section-15.6.4","title":"Service Unavailable","status":503,"""u8,
        .. "\"detail\":\"The service is overloaded. The request has not run, and changed nothing.\",\"mayHaveTakenEffect\":false}"u8,
    ];

    private readonly ConcurrentDictionary<object, RouteGates> _routes = [];
    private readonly Func<string, Visit, AdmissionGate> _newGate = AdmissionGate.FactoryFor(budget, clock);

    /// <summary>Called for each request that is answered with 503.</summary>
    public Action? OnRefused { get; init; }

    /// <summary>A breakpoint would look like overload.</summary>
    public Task InvokeAsync(HttpContext http) => Debugging.IsOn ? next(http) : AdmitAsync(http);

    private async Task AdmitAsync(HttpContext http)
    {
        object key = KeyOf(http);
        var visit = new Visit(clock);
        AdmissionGate? gate = null;
        if (_routes.TryGetValue(key, out RouteGates? route) && route.ServesStreams != true)
        {
            HotEntity? hot = await route.FindHotAsync(http.Request).ConfigureAwait(false);
            gate = hot?.Gate ?? route.Gate;
            bool mayRun = !http.RequestAborted.IsCancellationRequested && await gate.EnterAsync(visit, http.RequestAborted).ConfigureAwait(false);
            if (visit.HasQueued)
            {
                hot?.CrowdedAt = clock.GetTimestamp();
            }

            if (!mayRun)
            {
                await RefuseAsync(http).ConfigureAwait(false);
                return;
            }
        }

        if (route?.ServesStreams is null && !http.Response.HasStarted)
        {
            http.Response.OnStarting(NoteStreamAsync);
        }

        long began = clock.GetTimestamp();
        visit.WatchCalls(OnCall);
        try
        {
            await next(http).ConfigureAwait(false);
        }
        finally
        {
            visit.StopListening();
            TimeSpan? took = TimeOf(http, visit, began);
            gate?.Leave(visit, took, IsAnswered(http));
            if (took is not null)
            {
                OnCall(crowdedKey: took > budget / 4 ? visit.LaneKey : "");
                route?.ServesStreams = false;
            }
        }

        // In a flood no request may end for seconds, so the gates cannot wait for that.
        void OnCall(string crowdedKey)
        {
            route ??= MetadataOf(http) is { IsCounted: false } || IsStream(http) ? null : AddRoute(key, http, visit);
            if (crowdedKey != "")
            {
                route?.OnCrowded(crowdedKey, http.Request);
            }
        }

        Task NoteStreamAsync()
        {
            route?.ServesStreams ??= IsStream(http) ? true : null;
            return Task.CompletedTask;
        }
    }

    private static AdmissionMetadata? MetadataOf(HttpContext http) => http.GetEndpoint()?.Metadata.GetMetadata<AdmissionMetadata>();

    /// <summary>Before <c>UseRouting</c> there is no endpoint, and the path's first segment stands in for it.</summary>
    private static object KeyOf(HttpContext http) =>
        http.GetEndpoint() ?? (object)(http.Request.Method, http.Request.Path.Value?.Split('/', 3).ElementAtOrDefault(1));

    private static bool IsAnswered(HttpContext http) => !http.RequestAborted.IsCancellationRequested
        && http.Response.StatusCode is not (StatusCodes.Status503ServiceUnavailable or StatusCodes.Status504GatewayTimeout);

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

    /// <summary>Null if the request is not counted.</summary>
    private TimeSpan? TimeOf(HttpContext http, Visit visit, long began) => MetadataOf(http) switch
    {
        _ when IsStream(http) => null,
        null => visit.Waited,
        { IsCounted: true } when http.Response.StatusCode is < 400 or >= 500 => clock.GetElapsedTime(began),
        _ => null,
    };

    private RouteGates? AddRoute(object key, HttpContext http, Visit first)
    {
        // A path may hold personal data, so it labels no metric.
        string name = (http.GetEndpoint() as RouteEndpoint)?.RoutePattern.RawText ?? "";
        return _routes.Count < MaxRoutes ? _routes.GetOrAdd(key, new RouteGates(_newGate(name, first), clock)) : null;
    }
}

/// <summary>Says whether an endpoint passes through admission, whatever calls it makes.</summary>
internal sealed record AdmissionMetadata(bool IsCounted);
