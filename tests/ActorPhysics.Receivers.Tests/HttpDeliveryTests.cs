using System.Net;
using ActorPhysics.Effects;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Receivers.AspNetCore;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace ActorPhysics.Receivers.Tests;

/// <summary>The shipped deliverer against the shipped middleware, over a real connection.</summary>
[Trait("Seed", "5.5")]
public sealed class HttpDeliveryTests : IAsyncLifetime
{
    private readonly HttpClient _client = new();
    private Database _database = null!;
    private WebApplication _service = null!;
    private HttpEffectDeliverer _deliverer = null!;
    private int _status = StatusCodes.Status200OK;

    public async Task InitializeAsync()
    {
        _database = await Database.CreateAsync("sqlite");
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        _service = builder.Build();
        _service.UseFencedReceiver("/payouts", new FencedReceiver(_database.Open(), new ReceiverOptions()), new FencedReceiverMiddlewareOptions { MaxBodyBytes = 100 });
        _service.MapPost("/payouts", async context =>
        {
            await Database.RunAsync(context.GetReceiptTransaction(), "INSERT INTO done (what, epoch) VALUES ('paid', 1)");
            context.Response.StatusCode = _status;
            await context.Response.WriteAsync("answered", context.RequestAborted);
        });
        await _service.StartAsync(CancellationToken.None);
        _deliverer = new HttpEffectDeliverer(_client, new Uri($"{_service.Urls.First()}/payouts"));
    }

    public async Task DisposeAsync()
    {
        await _service.DisposeAsync();
        await _database.DisposeAsync();
        _client.Dispose();
    }

    [Fact]
    public async Task An_effect_that_is_delivered_twice_is_carried_out_once()
    {
        Assert.Equal(DeliveryResult.Delivered, await DeliverAsync(1, epoch: 2));
        Assert.Equal(DeliveryResult.Delivered, await DeliverAsync(1, epoch: 3));
        Assert.Equal(1, await _database.CountAsync());
    }

    [Fact]
    public async Task A_deposed_sender_is_told_so()
    {
        await DeliverAsync(1, epoch: 3);
        Assert.Equal(DeliveryOutcome.Fenced, (await DeliverAsync(2, epoch: 2)).Outcome);
        Assert.Equal(1, await _database.CountAsync());
    }

    [Fact]
    public async Task A_failure_is_undone_and_comes_again_and_a_refusal_is_an_answer()
    {
        _status = StatusCodes.Status503ServiceUnavailable;
        Assert.Equal(DeliveryOutcome.Failed, (await DeliverAsync(1, epoch: 2)).Outcome);
        Assert.Equal(0, await _database.CountAsync());

        _status = StatusCodes.Status402PaymentRequired;
        DeliveryResult refused = await DeliverAsync(1, epoch: 2);
        _status = StatusCodes.Status200OK;
        Assert.Equal((DeliveryOutcome.Refused, refused), (refused.Outcome, await DeliverAsync(1, epoch: 2)));
        Assert.Contains("answered", refused.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task What_is_no_proper_delivery_is_refused_for_good()
    {
        Assert.Equal(DeliveryOutcome.Refused, (await _deliverer.DeliverAsync(Proofs.Delivery(1, 2, new byte[101]), default)).Outcome);
        await DeliverAsync(1, epoch: 2);
        DeliveryResult reused = await _deliverer.DeliverAsync(Proofs.Delivery(1, 2, "other"u8.ToArray()), default);
        Assert.Equal(DeliveryOutcome.Refused, reused.Outcome);
        Assert.StartsWith("422", reused.Reason, StringComparison.Ordinal);

        using HttpResponseMessage bare = await _client.PostAsync(new Uri($"{_service.Urls.First()}/payouts"), new StringContent("pay"), CancellationToken.None);
        Assert.Equal(HttpStatusCode.BadRequest, bare.StatusCode);
        Assert.Equal(1, await _database.CountAsync());
    }

    private Task<DeliveryResult> DeliverAsync(ulong index, ulong epoch) => _deliverer.DeliverAsync(Proofs.Delivery(index, epoch, "pay"u8.ToArray()), default);
}
