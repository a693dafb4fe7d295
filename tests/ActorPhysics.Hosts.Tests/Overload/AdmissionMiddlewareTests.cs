using System.Collections.Concurrent;
using System.Security.Claims;
using System.Text.Json;
using ActorPhysics.Client.Overload;
using ActorPhysics.Client.Tests.Fakes;
using ActorPhysics.Entities.Http.Overload;
using ActorPhysics.Entities.Overload;
using ActorPhysics.Http;
using ActorPhysics.Testing;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace ActorPhysics.Hosts.Tests.Overload;

/// <summary>The endpoints run until the test ends them. The node is busy, and only the test moves the clock.</summary>
public sealed class AdmissionMiddlewareTests
{
    private const int Many = 200;

    private static readonly TimeSpan Budget = TimeSpan.FromMilliseconds(500);

    private readonly ManualClock _clock = new();
    private readonly ConcurrentDictionary<HttpContext, (CallWatch? Calls, TaskCompletionSource End)> _begun = [];
    private readonly AdmissionMiddleware _middleware;
    private Endpoint? _endpoint = new(requestDelegate: null, EndpointMetadataCollection.Empty, "route");
    private int _refusals;
    private string? _tenant;
    private bool _keepsCalling;

    public AdmissionMiddlewareTests() => _middleware = new(
        RunEndpoint,
        new AdmissionGate(Budget, _clock, signal: () => TimeSpan.FromSeconds(1)))
    {
        FindTenant = () => _tenant,
        OnRefused = () => Interlocked.Increment(ref _refusals),
    };

    [Theory]
    [InlineData("path")]
    [InlineData("query")]
    [InlineData("tenant")]
    [InlineData("claim")]
    public async Task A_flood_is_refused_before_its_endpoint_runs_and_other_callers_pass(string place)
    {
        UseCluster();
        Request[] early = SendMany("large", place);
        while (Volatile.Read(ref _refusals) == 0)
        {
            SendMany("large", place);
            await Eventually.HoldsAsync(() => Task.FromResult(_clock.HasTimerIn(AdmissionRule.Tick)));
            _clock.Advance(AdmissionRule.Tick);
        }

        await early[^1].Ended.WaitAsync(Eventually.Patience, CancellationToken.None);
        Request large = Send("large", place, CancellationToken.None);
        Request small = Send("small", place, CancellationToken.None);

        HttpResponse refusal = early[^1].Http.Response;
        Assert.False(HasBegun(early[^1]));
        Assert.Equal("503 1 application/problem+json", $"{refusal.StatusCode} {refusal.Headers.RetryAfter} {refusal.ContentType}");
        Assert.False(JsonElement.Parse(((MemoryStream)refusal.Body).ToArray()).GetProperty("mayHaveTakenEffect").GetBoolean());
        Assert.Equal((false, true), (HasBegun(large), HasBegun(small)));
    }

    [Fact]
    public async Task A_request_whose_caller_has_left_is_not_begun()
    {
        using var caller = new CancellationTokenSource();
        UseCluster();
        SendMany("hot");
        Request waiting = Send("hot", left: caller.Token);
        await caller.CancelAsync();
        Request late = Send("other", left: caller.Token);

        Assert.False(HasBegun(late));
        await waiting.Ended.WaitAsync(Eventually.Patience, CancellationToken.None);
        Assert.False(HasBegun(waiting));
    }

    [Theory]
    [InlineData("calls", true)]
    [InlineData("calls before routing", true)]
    [InlineData("marked", true)]
    [InlineData("no calls", false)]
    [InlineData("calls in a stream", false)]
    [InlineData("calls of a probe", false)]
    public async Task Only_routes_that_wait_for_the_cluster_get_a_limit(string route, bool isLimited)
    {
        object[] metadata = route is "marked" or "calls of a probe" ? [new AdmissionMetadata(route == "marked")] : [];
        _endpoint = route == "calls before routing" ? null : new Endpoint(requestDelegate: null, new(metadata), route);
        Request first = Send("any");
        if (route.StartsWith("calls", StringComparison.Ordinal))
        {
            _begun[first.Http].Calls?.BeginCall();
        }

        if (route == "calls in a stream")
        {
            first.Http.Response.ContentType = "text/event-stream";
            await ((Response)first.Http.Features.GetRequiredFeature<IHttpResponseFeature>()).Start!();
        }

        Assert.Equal(isLimited, !SendMany("any").All(HasBegun));
        await EndAsync(first);
        Assert.Equal(isLimited, !SendMany("any").All(HasBegun));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(-5)]
    [InlineData(61_000)]
    public void A_budget_out_of_range_is_refused(int milliseconds) => Assert.Throws<ArgumentOutOfRangeException>(
        "WaitBudget", () => new EntityHttpOptions { WaitBudget = TimeSpan.FromMilliseconds(milliseconds) });

    private Task RunEndpoint(HttpContext http)
    {
        (CallWatch? calls, TaskCompletionSource end) = _begun.GetOrAdd(http, (CallWatch.Current, new()));
        if (_keepsCalling)
        {
            calls!.BeginCall();
        }

        return end.Task;
    }

    private bool HasBegun(Request request) => _begun.ContainsKey(request.Http);

    private void UseCluster()
    {
        _keepsCalling = true;
        Send("first");
    }

    private Task EndAsync(Request request)
    {
        _begun[request.Http].End.SetResult();
        return request.Ended;
    }

    private Request[] SendMany(string id, string place = "path") => [.. Enumerable.Range(0, Many).Select(_ => Send(id, place))];

    private Request Send(string id, string place = "path", CancellationToken left = default)
    {
        var http = new DefaultHttpContext { RequestAborted = left };
        http.SetEndpoint(_endpoint);
        http.Features.Set<IHttpResponseFeature>(new Response());
        _tenant = place == "tenant" ? id : null;
        http.User = new(new ClaimsIdentity([new Claim("tenant", id)], place == "claim" ? "test" : null));
        http.Request.Path = place == "path" ? $"/orders/{id}" : "/orders";
        http.Request.QueryString = place == "query" ? QueryString.Create("account", id) : default;
        http.Response.Body = new MemoryStream();
        return new Request(http, _middleware.InvokeAsync(http));
    }

    private sealed record Request(HttpContext Http, Task Ended);

    private sealed class Response : HttpResponseFeature
    {
        public Func<Task>? Start { get; private set; }

        public override void OnStarting(Func<object, Task> callback, object state) => Start = () => callback(state);
    }
}
