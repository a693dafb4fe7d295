using System.Text.Json;
using ActorPhysics.Effects;

namespace ActorPhysics.Samples.Fulfilment;

internal sealed record Charge(string OrderId, string CardToken, long AmountCents) : IRequest<Payment>;

internal sealed record Refund(string PaymentId) : IRequest<Payment>;

internal sealed record Payment(string PaymentId);

internal sealed record CardError(string DeclineCode);

/// <summary>The payment provider's API.</summary>
internal static class Payments
{
    public const string Destination = "payments";

    private static readonly JsonSerializerOptions SnakeCase = new() { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower };

    public static void AddPayments(this EffectDeliverers effects, IHttpClientFactory clients) => effects
        .AddHttpService<Charge, Payment>(Destination, new()
        {
            Client = () => clients.CreateClient(Destination),
            Path = _ => $"charges",
            Json = SnakeCase,
            ErrorType = typeof(CardError),
        })
        .AddHttpService<Refund, Payment>(Destination, new()
        {
            Client = () => clients.CreateClient(Destination),
            Path = refund => $"charges/{refund.PaymentId}/refunds",
            Json = SnakeCase,
        });
}
