using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Hosts.Tests.Entities.Shop;

#pragma warning disable MA0040 // The only tokens at hand are those of the web service's lifetime.

/// <summary>What travels with a request, down to a web service with conventions of its own.</summary>
public sealed class ContextTests
{
    [Theory]
    [BothHosts]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task The_trace_and_the_values_reach_the_provider_across_a_failover(Host host)
    {
        using var source = new ActivitySource($"shop-{host}");
        ConcurrentBag<Activity> spans = [];
        using var listener = new ActivityListener
        {
            ShouldListenTo = each => each == source || each.Name is "ActorPhysics" or "System.Net.Http",
            Sample = (ref options) => options.Source == source || options.Parent.TraceFlags != 0 || options.Links?.Any() == true
                ? ActivitySamplingResult.AllDataAndRecorded
                : ActivitySamplingResult.None,
            ActivityStopped = spans.Add,
        };
        ActivitySource.AddActivityListener(listener);
        ConcurrentQueue<string> requests = [];
        bool isOpen = false;
        await using WebApplication provider = await LoopbackService.StartAsync(app => app.MapPut("/v1/cards/{**card}", async (HttpContext http) =>
        {
            HttpRequest request = http.Request;
            string body = await new StreamReader(request.Body).ReadToEndAsync(http.RequestAborted);
            requests.Enqueue($"{request.Path.Value} {request.Headers["Api-Key"]} {request.Headers["Tenant"]} {body} {request.Headers.TraceParent}");
            return isOpen ? Results.Text("""{"decline_code":"no_funds"}""", "application/json", statusCode: 402) : Results.StatusCode(429);
        }));
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false })
        {
            BaseAddress = new Uri($"{provider.Urls.Single()}/v1"),
            DefaultRequestHeaders = { { "Api-Key", "k" } },
        };
        await using HostCluster cluster =
            await new HostCluster(host, nodes: 3, "effects { min-backoff = 20 ms, max-backoff = 100 ms, max-attempts = 100000 }")
            {
                Machines = (_, machines) => machines.AddEntity<Bill>("bill"),
                Effects = (_, effects) => effects.AddHttpService<Debit, string>("cards", new HttpService<Debit>
                {
                    Client = () => http,
                    Method = HttpMethod.Put,
                    Path = debit => $"/cards/{debit.CardId}",
                    Configure = (_, _, request) => request.Headers.Add("Tenant", RequestValues.Get("tenant")),
                    Json = new JsonSerializerOptions { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower },
                    ErrorType = typeof(Declined),
                }),
            }.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();

        ActivityTraceId trace;
        using (Activity root = source.StartActivity("request")!)
        using (RequestValues.Set("tenant", "acme"))
        {
            trace = root.TraceId;
            await cluster.EntitiesOf(1).Get<Bill>("order").AskAsync(new Pay("a/b?"), "key");
            using IDisposable other = RequestValues.Set("tenant", "no part of the fingerprint");
            await cluster.EntitiesOf(1).Get<Bill>("order").AskAsync(new Pay("a/b?"), "key");
        }

        await HostCluster.UntilAsync(() => Task.FromResult(!requests.IsEmpty));
        for (int node = 1; node <= 3; node++)
        {
            await cluster.KillAsync(node);
            await cluster.StartAsync(node);
        }

        isOpen = true;
        BillState paid = await cluster.EntitiesOf(1).States<BillState>().WaitUntilAsync("payer", state => state.Result is not null);

        Assert.Equal("acme 402 no_funds", paid.Result);
        Activity firing = Assert.Single(spans, span => span.DisplayName == "process bill/Due"
            && span.Links.Any(link => link.Context.TraceId == trace) && requests.Last().Contains($"{span.TraceId}", StringComparison.Ordinal));
        Assert.StartsWith("""/v1/cards/a%2Fb? k acme {"card_id":"a/b?"} 00-""", requests.Last());
        Assert.Equal(
            ["Client bill/Pay", "Consumer process bill/Forward", "Server bill/Pay"],
            spans.Where(span => span.TraceId == trace && span.DisplayName.Contains("bill/", StringComparison.Ordinal))
                .Select(span => $"{span.Kind} {span.DisplayName}").Distinct().Order(StringComparer.Ordinal));
        Assert.Contains(spans, span => span.TraceId == firing.TraceId && span.DisplayName == "process bill/Answer<Debit>");

        await cluster.EntitiesOf(1).Get<Bill>("other").AskAsync(new Due(".."));
        Assert.Contains(
            "another address", (await cluster.EntitiesOf(1).States<BillState>().WaitUntilAsync("other", state => state.Result is not null)).Result);
    }

    [Theory]
    [InlineData(401, "401 wrong key, certain")]
    [InlineData(503, "503 wrong key, in doubt")]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task A_call_that_ends_without_another_attempt_has_the_last_response(int status, string expected)
    {
        var attempted = new TaskCompletionSource();
        await using WebApplication provider = await LoopbackService.StartAsync(app => app.MapPost("/", () =>
        {
            attempted.TrySetResult();
            return Results.Text("wrong key", statusCode: status);
        }));
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 1, "effects { min-backoff = 1 h, max-backoff = 1 h }")
        {
            Machines = (_, machines) => machines.AddEntity<Payer>("payer"),
            Effects = (_, effects) => effects.AddWebService("cards", new Uri(provider.Urls.Single())),
        }.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        EntityClient entities = cluster.EntitiesOf(1);

        await entities.Get<Payer>("a").AskAsync(new Pay("visa"));
        await attempted.Task.WaitAsync(Customers.Patience);
        await entities.Get<Payer>("a").AskAsync(new Leave(Erases: false));

        Assert.Equal(expected, (await entities.States<BillState>().WaitUntilAsync("a", state => state.Result is not null)).Result);
    }

    [Fact]
    public async Task Filters_run_in_order_and_cannot_hide_a_failure_or_skip_the_handler()
    {
        List<string> log = [];
        await using ServiceProvider services = new ServiceCollection()
            .AddSingleton<IEntityFilter>(new Filter(async (call, handle) =>
            {
                log.Add($"{call.Type}/{call.Id} {call.Request} {call.IsFromClient}");
                await handle().AsTask().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            }))
            .AddScoped<IEntityFilter>(_ => new Filter((call, handle) => RequestValues.Get("user") switch
            {
                "eve" => throw new RefusedException("not you"),
                "lazy" => default,
                _ => handle(),
            }))
            .BuildServiceProvider(validateScopes: true);
        var customer = new EntityTester<Customer, CustomerState>("a", services);
        async Task RenameAsync(string user, string name)
        {
            using IDisposable scope = RequestValues.Set("user", user);
            await customer.AskAsync(new Rename(name));
        }

        await RenameAsync("anna", "Anna");
        Assert.Equal("not you", (await Assert.ThrowsAsync<RefusedException>(() => RenameAsync("eve", "Eve"))).Message);
        await Assert.ThrowsAsync<RefusedException>(() => RenameAsync("anna", "bad"));
        await Assert.ThrowsAsync<InvalidOperationException>(() => RenameAsync("lazy", "Lazy"));

        Assert.Equal("Anna", customer.State!.Name);
        Assert.Equal($"Customer/a {new Rename("Anna")} True", log[0]);
    }

    [Fact]
    public void Too_many_or_too_long_values_are_refused_and_change_nothing()
    {
        using IDisposable scope = RequestValues.Set("tenant", "acme");

        Assert.Equal(EntityFailure.TooLarge, Assert.Throws<EntityException>(() => RequestValues.Set("user", new string('x', 2040))).Failure);
        Assert.Single(RequestValues.All);
        IDisposable[] more = [.. Enumerable.Range(0, 15).Select(number => RequestValues.Set($"{number}", ""))];
        Assert.Equal(EntityFailure.TooLarge, Assert.Throws<EntityException>(() => RequestValues.Set("user", "")).Failure);
        Array.ForEach(more, each => each.Dispose());
        Assert.Single(RequestValues.All);
    }

    public sealed record Pay(string Card);

    public sealed record Forward(string Card);

    public sealed record Due(string Card);

    public sealed record Debit(string CardId) : IRequest<string>;

    public sealed record Declined(string DeclineCode);

    public sealed class BillState
    {
        public string? Result { get; set; }
    }

    public sealed class Bill : Entity<BillState>
    {
        public void Handle(Pay pay) => Send<Bill>("payer", new Forward(pay.Card));

        public void Handle(Forward forward) => SetTimer("due", TimeSpan.Zero, new Due(forward.Card));

        public void Handle(Due due) => Call("cards", new Debit(due.Card));

        public void Handle(Answer<Debit, string> answer) =>
            State.Result = $"{RequestValues.Get("tenant")} {answer.Status} {answer.ErrorAs<Declined>()?.DeclineCode ?? answer.Failure}";
    }

    public sealed class Payer : Entity<BillState>
    {
        public void Handle(Pay pay) => Call("cards", new Debit(pay.Card), new CallOptions { Name = "debit" });

        public void Handle(Leave leave) => CancelCall("debit");

        public void Handle(Answer<Debit, string> answer) =>
            State.Result = $"{answer.Status} {answer.Body}, {(answer.IsInDoubt ? "in doubt" : "certain")}";
    }

    private sealed class Filter(Func<EntityInvocation, Func<ValueTask>, ValueTask> invoke) : IEntityFilter
    {
        public ValueTask InvokeAsync(EntityInvocation invocation, Func<ValueTask> handle) => invoke(invocation, handle);
    }
}
