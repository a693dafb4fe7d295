using ActorPhysics.Actors.Ports;
using ActorPhysics.Effects;
using ActorPhysics.Protocol.Outbox;
using Microsoft.AspNetCore.Builder;

namespace ActorPhysics.Receivers.Tests;

public sealed class HttpSenderTests
{
    [Theory]
    [InlineData(301, "/moved")]
    [InlineData(302, "/moved")]
    [InlineData(303, "/moved")]
    [InlineData(302, "/pay")]
    [InlineData(307, "/pay")]
    public async Task A_redirect_fails_and_names_its_target_with_any_client(int status, string target)
    {
        using var strayPayloads = new MemoryStream();
        await using WebApplication service = await WebService.StartAsync(app => app.Run(async context =>
        {
            if (context.Request is { Method: "POST", Path.Value: "/pay" })
            {
                context.Response.StatusCode = status;
                context.Response.Headers.Location = target;
                return;
            }

            await context.Request.Body.CopyToAsync(strayPayloads, context.RequestAborted);
        }));
        using var following = new HttpClient();

        DeliveryResult[] results = [await DeliverAsync(service), await DeliverAsync(new HttpEffectDeliverer(following, service.At("/pay")))];

        Assert.All(results, result => Assert.Equal(DeliveryOutcome.Failed, result.Outcome));
        Assert.All(results, result => Assert.Contains($"redirected to {service.At(target)}", result.Reason, StringComparison.Ordinal));
        Assert.Equal(0, strayPayloads.Length);
    }

    [Theory]
    [InlineData(307)]
    [InlineData(308)]
    public async Task A_redirect_that_repeats_the_post_delivers_the_payload(int status)
    {
        using var received = new MemoryStream();
        await using WebApplication service = await WebService.StartAsync(app => app.Run(context =>
        {
            context.Response.Headers.Location = "/moved";
            context.Response.StatusCode = context.Request.Path == "/pay" ? status : 200;
            return context.Request.Body.CopyToAsync(context.Request.Path == "/pay" ? Stream.Null : received, context.RequestAborted);
        }));

        Assert.Equal(DeliveryResult.Delivered, await DeliverAsync(service));
        Assert.Equal("pay"u8.ToArray(), received.ToArray());
    }

    [Fact]
    public async Task A_base_address_or_a_handler_that_rewrites_the_url_is_no_redirect()
    {
        await using WebApplication service = await AnsweringAsync(200);
        using var client = new HttpClient(new RewritingHandler(service.At("/v2/pay"))) { BaseAddress = service.At("/") };

        Assert.Equal(DeliveryResult.Delivered, await DeliverAsync(new HttpEffectDeliverer(client, new Uri("pay", UriKind.Relative))));
    }

    [Theory]
    [InlineData(401, DeliveryOutcome.Failed)]
    [InlineData(403, DeliveryOutcome.Failed)]
    [InlineData(404, DeliveryOutcome.Failed)]
    [InlineData(400, DeliveryOutcome.Refused)]
    [InlineData(410, DeliveryOutcome.Refused)]
    public async Task What_a_deployment_causes_is_retried_and_other_client_errors_are_final(int status, DeliveryOutcome expected)
    {
        await using WebApplication service = await AnsweringAsync(status);
        Assert.Equal(expected, (await DeliverAsync(service)).Outcome);
    }

    [Theory]
    [InlineData(429, "120", 120)]
    [InlineData(503, "Mon, 01 Jan 2024 12:01:30 GMT", 90)]
    [InlineData(503, "Mon, 01 Jan 2024 11:00:00 GMT", 0)]
    [InlineData(429, "soon", 0)]
    [InlineData(429, "-5", 0)]
    public async Task Retry_After_is_read_as_seconds_or_as_a_date_on_the_servers_clock(int status, string header, int seconds)
    {
        await using WebApplication service = await AnsweringAsync(status, header);
        DeliveryResult result = await DeliverAsync(service);
        Assert.Equal((DeliveryOutcome.Failed, TimeSpan.FromSeconds(seconds)), (result.Outcome, result.RetryAfter));
    }

    private static Task<WebApplication> AnsweringAsync(int status, string? retryAfter = null) => WebService.StartAsync(app => app.Run(context =>
    {
        context.Response.StatusCode = status;
        context.Response.Headers.Date = "Mon, 01 Jan 2024 12:00:00 GMT";
        context.Response.Headers.RetryAfter = retryAfter;
        return Task.CompletedTask;
    }));

    private static Task<DeliveryResult> DeliverAsync(WebApplication service)
    {
        Assert.True(new EffectDeliverers().AddWebService("bank", service.At("/pay")).TryGet("bank", out IEffectDeliverer? deliverer));
        return DeliverAsync(deliverer);
    }

    private static Task<DeliveryResult> DeliverAsync(IEffectDeliverer deliverer) => deliverer.DeliverAsync(Proofs.Delivery(1, 2, "pay"u8.ToArray()), default);

    /// <summary>Reads the body first, as a handler that signs requests does.</summary>
    private sealed class RewritingHandler(Uri target) : DelegatingHandler(new SocketsHttpHandler())
    {
        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            await request.Content!.ReadAsByteArrayAsync(cancellationToken);
            request.RequestUri = target;
            return await base.SendAsync(request, cancellationToken);
        }
    }
}
