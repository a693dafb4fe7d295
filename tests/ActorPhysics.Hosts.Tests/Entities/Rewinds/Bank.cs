using System.Collections.Concurrent;
using System.Text;
using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Hosts.Tests.Entities.Calls;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Hosts.Tests.Entities.Rewinds;

internal sealed record Charge(string Payer, string Order) : IRequest<string>;

internal sealed record Notice(string Payer, string Order);

/// <summary>The other systems, which outlive a cluster. They note each request with its key.</summary>
internal sealed class Bank : IDisposable
{
    public const string Cards = "cards";

    /// <summary>Its function takes a <see cref="CallAttempt"/>, and its attempts are logged.</summary>
    public const string Transfers = "transfers";

    /// <summary>Its policy is <see cref="AfterRewind.Send"/>.</summary>
    public const string Mail = "mail";

    /// <summary>It is reached over HTTP.</summary>
    public const string Web = "web";

    /// <summary>Its function deposits a cent in the purse "till", by a call without a key of its own.</summary>
    public const string Till = "till";

    /// <summary>It takes the effects of a state machine.</summary>
    public const string Printer = "printer";

    private readonly ConcurrentQueue<(string Payer, string Order, string Key)> _requests = [];
    private readonly ScriptedProvider _web = new();

    /// <summary>The payers whose notices are refused.</summary>
    public ConcurrentDictionary<string, bool> Barred { get; } = [];

    /// <summary>The orders of the payer that have arrived, repeats included.</summary>
    public string[] OrdersOf(string payer) =>
        [.. _requests.Where(each => each.Payer == payer).Select(each => each.Order)];

    public string[] KeysOf(string payer, string order) =>
    [
        .. _requests.Where(each => (each.Payer, each.Order) == (payer, order)).Select(each => each.Key),
        .. _web.KeysOf($"/{payer}/{order}/204"),
    ];

    public void Serve(EffectDeliverers effects, Func<EntityClient> entities) => effects
        .AddService<Charge, string>(Cards, (charge, key, _) => TakeAsync(charge, key))
        .AddService<Notice>(Cards, (notice, key, _) => TakeAsync(notice, key))
        .AddService<Charge, string>(Mail, (charge, key, _) => TakeAsync(charge, key))
        .SetPolicy(Mail, new DestinationPolicy { AfterRewind = AfterRewind.Send })
        .AddService<Charge, string>(Transfers, (charge, attempt) => TakeAsync(charge, attempt.IdempotencyKey))
        .SetPolicy(Transfers, new DestinationPolicy { LogsAttempts = true, MaxRunningPerKey = 2 })
        .AddService<Charge, string>(Till, async (charge, key, cancellation) =>
        {
            string till = Market.IdBeside(charge.Payer, "till");
            await entities().Get<Purse>(till).AskAsync(new Deposit(1), cancellation: cancellation);
            return await TakeAsync(charge, key);
        })
        .AddHttpService<Charge, string>(Web, new HttpService<Charge>
        {
            Client = () => new HttpClient { BaseAddress = _web.Address },
            Path = charge => $"{charge.Payer}/{charge.Order}/204",
        })
        .Add(Printer, (delivery, _) =>
        {
            _requests.Enqueue((Printer, Encoding.UTF8.GetString(delivery.Effect.Payload.Span), delivery.Key));
            return Task.FromResult(DeliveryResult.Delivered);
        });

    public void Dispose() => _web.Dispose();

    private Task<string> TakeAsync(Charge charge, string key)
    {
        _requests.Enqueue((charge.Payer, charge.Order, key));
        return Task.FromResult("receipt");
    }

    private Task TakeAsync(Notice notice, string key)
    {
        _requests.Enqueue((notice.Payer, notice.Order, key));
        return Barred.ContainsKey(notice.Payer) ? throw new RefusedException("It is barred.") : Task.CompletedTask;
    }
}
