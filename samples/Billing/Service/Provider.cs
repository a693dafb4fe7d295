using System.Text.Json;
using System.Text.Json.Serialization;
using ActorPhysics.Effects;

namespace ActorPhysics.Samples.Billing;

public sealed record NewCharge(string Reference, string Card, long AmountCents) : IRequest<ChargeReport>;

public sealed record FindCharge(string Reference) : IRequest<ChargeReport>;

public sealed record NewRefund(string Reference) : IRequest<ChargeReport>;

public sealed record Mail(string Customer, string Subject);

/// <summary>What the provider says about a charge, in a reply or a webhook.</summary>
public sealed record ChargeReport(string Reference, ChargeStatus Status);

[JsonConverter(typeof(JsonStringEnumConverter))]
public enum ChargeStatus { Pending, Succeeded, Failed, NeverReceived, Refunded }

/// <summary>The API of the provider that charges cards and sends mails.</summary>
public static class Provider
{
    public const string Payments = "payments";
    public const string Lookups = "lookups";
    public const string Mails = "mails";

    private static readonly JsonSerializerOptions Json = new() { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower };

    internal static void AddDestinations(EffectDeliverers effects, IServiceProvider services)
    {
        HttpClient Connect() => services.GetRequiredService<IHttpClientFactory>().CreateClient(Payments);

        effects.AddHttpService<NewCharge, ChargeReport>(Payments, new() { Client = Connect, Json = Json, Path = _ => $"charges" });
        effects.AddHttpService<NewRefund, ChargeReport>(Payments, new() { Client = Connect, Json = Json, Path = _ => $"refunds" });
        effects.AddHttpService<FindCharge, ChargeReport>(
            Lookups,
            new() { Client = Connect, Json = Json, Method = HttpMethod.Get, Path = it => $"charges/{it.Reference}" });
        effects.AddHttpService<Mail>(Mails, new() { Client = Connect, Json = Json, Path = _ => $"mails" });

        // After a restore or a put-back, payments wait for an operator. A second lookup or mail does no harm.
        var safeToRepeat = new DestinationPolicy { AfterRewind = AfterRewind.Send };
        effects.SetPolicy(Lookups, safeToRepeat).SetPolicy(Mails, safeToRepeat);
    }
}
