using System.Collections.Concurrent;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Samples.Fulfilment.Demo;

/// <summary>A mock provider that acts once for each idempotency key. It throttles some requests, and fails others after it has acted.</summary>
internal sealed class PaymentProvider
{
    public const string ApiKey = "demo-key";
    public const string DeclinedCard = "empty";
    public const string DeclineCode = "insufficient_funds";

    private readonly ConcurrentDictionary<string, Booking> _chargesByKey = new();
    private readonly ConcurrentDictionary<string, Booking> _refundsByKey = new();
    private int _requests;

    /// <summary>Each charge, and each refund with a negative amount.</summary>
    public IEnumerable<Booking> Bookings => _chargesByKey.Values.Concat(_refundsByKey.Values);

    public async Task<WebApplication> StartAsync()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(new WebApplicationOptions
        {
            Args = ["--urls=http://127.0.0.1:0"],
            ContentRootPath = AppContext.BaseDirectory,
        });
        builder.Logging.ClearProviders();
        builder.Services.ConfigureHttpJsonOptions(json => json.SerializerOptions.PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower);
        WebApplication app = builder.Build();
        app.MapPost("/charges", (ChargeBody body, HttpContext http) => Serve(http, key => Charge(key, body)));
        app.MapPost("/charges/{paymentId}/refunds", (string paymentId, HttpContext http) => Serve(http, key => Refund(key, paymentId)));
        await app.StartAsync(CancellationToken.None);
        return app;
    }

    private IResult Serve(HttpContext http, Func<string, IResult> act)
    {
        if (http.Request.Headers["Api-Key"] != ApiKey)
        {
            return Results.Unauthorized();
        }

        int number = Interlocked.Increment(ref _requests);
        if (number % 7 == 0)
        {
            http.Response.Headers.RetryAfter = "1";
            return Results.StatusCode(StatusCodes.Status429TooManyRequests);
        }

        IResult result = act(http.Request.Headers["Idempotency-Key"]!);
        return number % 11 == 0 ? Results.StatusCode(StatusCodes.Status502BadGateway) : result;
    }

    private IResult Charge(string key, ChargeBody body)
    {
        if (body.CardToken == DeclinedCard)
        {
            return Results.Json(new { DeclineCode }, statusCode: StatusCodes.Status402PaymentRequired);
        }

        Booking charge = _chargesByKey.GetOrAdd(key, new Booking($"pay_{Guid.NewGuid():N}", body.OrderId, body.AmountCents));
        return Results.Ok(new { charge.PaymentId });
    }

    private IResult Refund(string key, string paymentId)
    {
        if (_chargesByKey.Values.SingleOrDefault(each => each.PaymentId == paymentId) is not { } charge)
        {
            return Results.BadRequest();
        }

        _refundsByKey.TryAdd(key, charge with { Cents = -charge.Cents });
        return Results.Ok(new { charge.PaymentId });
    }

    public sealed record Booking(string PaymentId, string OrderId, long Cents);

    private sealed record ChargeBody(string OrderId, string CardToken, long AmountCents);
}
