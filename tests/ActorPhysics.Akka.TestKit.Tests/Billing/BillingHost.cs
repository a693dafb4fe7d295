using System.Collections.Concurrent;
using ActorPhysics.Akka.Testing;
using ActorPhysics.Entities;
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;

namespace ActorPhysics.Samples.Billing.Tests;

/// <summary>The sample's service in memory, from 1 March 2030 on. Its provider sends no webhooks, and a card's name is its charges' status.</summary>
internal sealed class BillingHost : IAsyncDisposable
{
    private readonly WebApplicationFactory<Invoice> _factory = new();
    private readonly FakeTimeProvider _clock = new(Months.StartOf("2030-03"));
    private readonly IServiceProvider _services;

    public BillingHost()
    {
        WebApplicationFactory<Invoice> app = _factory.WithWebHostBuilder(web => web.ConfigureServices(services => services
            .AddLogging(logging => logging.ClearProviders())
            .UseActorPhysicsInMemory(_clock)
            .RequireNodeParity()
            .ReplaceDestinations(effects => effects
                .AddService<NewCharge, ChargeReport>(Provider.Payments, ChargeAsync)
                .AddService<FindCharge, ChargeReport>(Provider.Lookups, (find, _, _) => Task.FromResult(Find(find)))
                .AddService<NewRefund, ChargeReport>(Provider.Payments, RefundAsync)
                .AddService<Mail>(Provider.Mails, (_, _, _) => Task.CompletedTask))));
        Http = app.CreateClient();
        _services = app.Services;
    }

    public HttpClient Http { get; }

    public ConcurrentQueue<(int Day, NewCharge Request)> Charges { get; } = [];

    public ConcurrentQueue<string> Refunds { get; } = [];

    /// <summary>The idempotency keys of the charges and refunds.</summary>
    public ConcurrentQueue<string> Keys { get; } = [];

    public Task SubscribeAsync(string name, ChargeStatus card, byte trialDays = 0) =>
        PostAsync($"/customers/{name}", new Subscribe(name, $"{name}@example.com", "NL", "basic", card.ToString(), trialDays));

    public async Task PostAsync(string path, object? body = null)
    {
        using HttpResponseMessage response = await Http.PostAsJsonAsync(path, body);
        response.EnsureSuccessStatusCode();
        await _services.WaitForOwedWorkAsync();
    }

    public async Task<T> GetAsync<T>(string path) => (await Http.GetFromJsonAsync<T>(path))!;

    public Task AdvanceAsync(int days, int hours = 0) => _services.AdvanceTimeAsync(TimeSpan.FromDays(days, hours), _clock.Advance);

    /// <summary>Lets the clock jump, as in an outage.</summary>
    public Task SkipAsync(int days)
    {
        _clock.Advance(TimeSpan.FromDays(days));
        return _services.WaitForOwedWorkAsync();
    }

    public ValueTask DisposeAsync() => _factory.DisposeAsync();

    private Task<ChargeReport> ChargeAsync(NewCharge charge, string key, CancellationToken _)
    {
        Keys.Enqueue(key);
        Charges.Enqueue((_clock.GetUtcNow().Day, charge));
        return Task.FromResult(new ChargeReport(charge.Reference, ChargeStatus.Pending));
    }

    private ChargeReport Find(FindCharge find)
    {
        NewCharge charge = Charges.Select(each => each.Request).Single(each => each.Reference == find.Reference);
        return new(charge.Reference, Enum.Parse<ChargeStatus>(charge.Card));
    }

    private Task<ChargeReport> RefundAsync(NewRefund refund, string key, CancellationToken _)
    {
        Keys.Enqueue(key);
        Refunds.Enqueue(refund.Reference);
        return Task.FromResult(new ChargeReport(refund.Reference, ChargeStatus.Refunded));
    }
}
