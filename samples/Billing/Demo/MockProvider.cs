using System.Collections.Concurrent;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Mvc;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Samples.Billing.Demo;

/// <summary>Books each request once for each idempotency key, so a repeat under a new key shows in the audit.</summary>
internal sealed class MockProvider(Cluster cluster)
{
    private const string Key = "Idempotency-Key";

    private readonly ConcurrentDictionary<string, NewCharge> _charges = new();
    private readonly ConcurrentDictionary<string, NewRefund> _refunds = new();
    private readonly ConcurrentDictionary<string, Mail> _mails = new();
    private readonly ConcurrentQueue<NewCharge> _repeats = new();
    private readonly TaskCompletionSource _mayAnswer = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _hasSettledSlowCharges;

    public IEnumerable<NewCharge> Charges => _charges.Values;

    /// <summary>The requests that came under a known key, and so charged nothing.</summary>
    public IReadOnlyCollection<NewCharge> Repeats => _repeats;

    public IEnumerable<NewRefund> Refunds => _refunds.Values;

    public IEnumerable<string> FinalNotices => _mails.Values.Where(mail => mail.Subject == "Final notice").Select(mail => mail.Customer);

    public void SettleSlowCharges() => _hasSettledSlowCharges = true;

    public void AnswerHangingCharges() => _mayAnswer.SetResult();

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

    private async Task<ChargeReport> ChargeAsync([FromHeader(Name = Key)] string key, NewCharge charge)
    {
        bool isNew = _charges.TryAdd(key, charge);
        if (!isNew)
        {
            _repeats.Enqueue(charge);
        }

        if (charge.Card == Cards.Hanging)
        {
            await _mayAnswer.Task;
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
