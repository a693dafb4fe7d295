using System.Collections.Concurrent;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Mvc;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Samples.Billing.Demo;

/// <summary>Books each request once for each idempotency key that it knows, so any other repeat shows.</summary>
internal sealed class MockProvider(Cluster cluster)
{
    private const string Key = "Idempotency-Key";

    private readonly ConcurrentDictionary<string, NewRefund> _refunds = new();
    private readonly ConcurrentDictionary<string, Mail> _mails = new();
    private int _chargeRequests;
    private volatile bool _hasSettledSlowCharges;

    public ChargeBook Book { get; } = new();

    public IEnumerable<NewCharge> Charges => Book.Statement.Select(booking => booking.Charge);

    /// <summary>How many requests for a charge have arrived, whatever has become of them.</summary>
    public int ChargeRequests => Volatile.Read(ref _chargeRequests);

    public IEnumerable<NewRefund> Refunds => _refunds.Values;

    public IEnumerable<string> FinalNotices => _mails.Values.Where(mail => mail.Subject == "Final notice").Select(mail => mail.Customer);

    public void SettleSlowCharges() => _hasSettledSlowCharges = true;

    public async Task<WebApplication> StartAsync()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(new WebApplicationOptions
        {
            Args = [$"--urls={cluster.ProviderUrl}"],
            ContentRootPath = AppContext.BaseDirectory,
        });
        builder.Logging.ClearProviders();
        builder.Services.ConfigureHttpJsonOptions(json => json.SerializerOptions.PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower);
        WebApplication app = builder.Build();
        app.MapPost("/charges", ChargeAsync);
        app.MapGet("/charges/{reference}", Report);
        app.MapPost("/refunds", ([FromHeader(Name = Key)] string key, NewRefund refund) => Report(_refunds.GetOrAdd(key, refund).Reference));
        app.MapPost("/mails", ([FromHeader(Name = Key)] string key, Mail mail) => _mails.GetOrAdd(key, mail));
        await app.StartAsync(CancellationToken.None);
        return app;
    }

    private async Task<ChargeReport> ChargeAsync(
        [FromHeader(Name = Key)] string key, NewCharge charge, CancellationToken aborted)
    {
        Interlocked.Increment(ref _chargeRequests);
        bool isNew;
        while (!Book.TryBook(key, charge, out isNew))
        {
            await Task.Delay(100, aborted);
        }

        Task webhooks = isNew ? SendWebhooksAsync(charge) : Task.CompletedTask;
        if (charge.Card == Cards.WebhookBeforeReply)
        {
            await webhooks;
        }

        return new ChargeReport(charge.Reference, ChargeStatus.Pending);
    }

    private async Task SendWebhooksAsync(NewCharge charge)
    {
        if (charge.Card is not (Cards.NoWebhook or Cards.Slow))
        {
            await cluster.PostAsync("/webhook", Report(charge.Reference));
        }

        if (charge.Card == Cards.WebhookTwice)
        {
            await cluster.PostAsync("/webhook", Report(charge.Reference));
        }
    }

    private ChargeReport Report(string reference) => new(reference, Charges.FirstOrDefault(charge => charge.Reference == reference)?.Card switch
    {
        null => ChargeStatus.NeverReceived,
        Cards.Declined => ChargeStatus.Failed,
        Cards.Slow when !_hasSettledSlowCharges => ChargeStatus.Pending,
        _ => Refunds.Contains(new NewRefund(reference)) ? ChargeStatus.Refunded : ChargeStatus.Succeeded,
    });
}
