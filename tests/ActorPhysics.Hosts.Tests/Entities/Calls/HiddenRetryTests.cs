using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using ActorPhysics.Entities;
using ActorPhysics.Hosting.Tests.Transport;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Hosts.Tests.Entities.Calls;

/// <summary>Clients that send a request more than once, and show only the last response.</summary>
public sealed class HiddenRetryTests(CallingNode node) : IClassFixture<CallingNode>
{
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(3);

    private delegate Task<HttpResponseMessage> Send(HttpRequestMessage request);

    [Theory]
    [InlineData("400", "refused 400")]
    [InlineData("504-400", "in doubt 400")]
    [InlineData("close-422", "in doubt 422")]
    [InlineData("504-404-400", "in doubt 400")]
    [InlineData("429-429-400", "refused 400")]
    [InlineData("307-400", "refused 400")]
    [InlineData("504-402", "refused 402")]
    [InlineData("504-200", "done")]
    public Task The_retries_of_the_standard_resilience_handler_count_as_attempts(string script, string heard) =>
        ExpectAsync(heard, script, ClientWith(AddResilience));

    [Theory]
    [InlineData("DELETE", "400", "refused 400")]
    [InlineData("DELETE", "close-400", "in doubt 400")]
    [InlineData("GET", "close-400", "in doubt 400")]
    [InlineData("PUT", "302-400", "in doubt 400")]
    public Task The_repeats_of_a_plain_client_count_as_attempts(string method, string script, string heard) =>
        ExpectAsync(heard, script, ClientWith(_ => { }), new HttpMethod(method));

    [Fact]
    public Task A_hedged_copy_that_has_no_response_leaves_a_refusal_in_doubt() => ExpectAsync("in doubt 400", "hang-400", ClientWith(http =>
        AddHandler(http, async (request, send) => await await Task.WhenAny(send(await CopyAsync(request)), send(await CopyAsync(request))))));

    [Fact]
    public Task A_success_that_a_handler_threw_away_leaves_even_a_declined_card_in_doubt() =>
        ExpectAsync("in doubt 402", "200-402", ClientWith(http => AddHandler(http, async (request, send) =>
        {
            (await send(await CopyAsync(request))).Dispose();
            return await send(await CopyAsync(request));
        })));

    [Theory]
    [InlineData("409", "refused 400")]
    [InlineData("504", "in doubt 400")]
    public Task A_handler_can_translate_an_answer_but_not_a_server_error(string script, string heard) =>
        ExpectAsync(heard, script, ClientWith(http => AddHandler(http, async (request, send) =>
        {
            (await send(request)).Dispose();
            return new HttpResponseMessage(HttpStatusCode.BadRequest);
        })));

    [Fact]
    public Task A_token_that_a_handler_fetches_is_no_attempt() => ExpectAsync("refused 400", "400", ClientWith(http =>
        AddHandler(http, async (request, send) =>
        {
            await ClientWith(_ => { }).GetStringAsync("token/200");
            return await send(request);
        })));

    [Fact]
    public Task A_retry_that_gets_no_connection_does_not_speak_for_the_copy_before_it()
    {
        int connections = 0;
        var sockets = new SocketsHttpHandler { UseProxy = false };
        sockets.ConnectCallback = async (context, cancellation) =>
        {
            if (Interlocked.Increment(ref connections) is >= 2 and <= 4)
            {
                throw new SocketException((int)SocketError.ConnectionRefused);
            }

            var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(context.DnsEndPoint, cancellation);
            return new NetworkStream(socket, ownsSocket: true);
        };
        return ExpectAsync("in doubt 400", "504-400", ClientWith(AddResilience, sockets));
    }

    [Theory]
    [InlineData("400", "refused 400")]
    [InlineData("504-400", "in doubt 400")]
    public Task Retries_count_also_before_a_mock_handler(string script, string heard) =>
        ExpectAsync(heard, script, ClientWith(AddResilience, new Handler((request, _) =>
            Task.FromResult(new HttpResponseMessage((HttpStatusCode)StatusFor(request.RequestUri!.AbsolutePath))))));

    [Theory]
    [InlineData("400", "refused")]
    [InlineData("504-400", "in doubt")]
    [InlineData("504-402", "refused")]
    [InlineData("504-200", "refused")]
    public async Task A_function_cannot_refuse_for_a_copy_that_its_client_has_hidden(string script, string expected)
    {
        HttpClient client = ClientWith(AddResilience);
        (string heard, _) = await node.CallAsync(script, effects => effects.AddService<Order, string>(CallingNode.Destination, RefuseAsync));

        Assert.Equal(expected, heard);

        async Task<string> RefuseAsync(Order order, string key, CancellationToken cancellation)
        {
            using HttpResponseMessage response = await client.PostAsync($"{order.Id}/{order.Script}", new StringContent(""), cancellation);
            throw new RefusedException($"{response.StatusCode}");
        }
    }

    [Theory]
    [InlineData("504-400", "in doubt")]
    [InlineData("close-400", "in doubt")]
    [InlineData("200-402", "in doubt")]
    [InlineData("504-402", "refused")]
    [InlineData("429-400", "refused")]
    public async Task A_function_cannot_refuse_for_the_request_of_an_earlier_attempt(string script, string expected)
    {
        HttpClient client = ClientWith(_ => { });
        (string heard, _) = await node.CallAsync(script, effects => effects.AddService<Order, string>(CallingNode.Destination, ChargeAsync));

        Assert.Equal(expected, heard);

        async Task<string> ChargeAsync(Order order, string key, CancellationToken cancellation)
        {
            await client.GetStringAsync("token/200", cancellation);
            using HttpResponseMessage response = await client.PostAsync($"{order.Id}/{order.Script}", new StringContent(""), cancellation);
            throw (int)response.StatusCode is 400 or 402 ? new RefusedException("Declined.") : new IOException("No receipt was stored.");
        }
    }

    [Theory]
    [InlineData("429-400", "refused")]
    [InlineData("504-400", "in doubt")]
    [InlineData("504-402", "refused")]
    [InlineData("200-402", "in doubt")]
    public async Task Many_other_requests_of_a_function_change_nothing_about_its_refusal(string script, string expected)
    {
        HttpClient client = ClientWith(_ => { });
        (string heard, _) = await node.CallAsync(script, effects => effects.AddService<Order, string>(CallingNode.Destination, ChargeAsync));

        Assert.Equal(expected, heard);

        async Task<string> ChargeAsync(Order order, string key, CancellationToken cancellation)
        {
            for (int page = 0; page < 100; page++)
            {
                await client.GetStringAsync($"page{page}/200", cancellation);
            }

            using HttpResponseMessage response = await client.PostAsync($"{order.Id}/{order.Script}", new StringContent(""), cancellation);
            throw (int)response.StatusCode is 400 or 402 ? new RefusedException("Declined.") : new IOException("No receipt was stored.");
        }
    }

    [Theory]
    [InlineData("1", "400", "refused 400")]
    [InlineData("2", "400", "in doubt 400")]
    [InlineData("2", "402", "refused 402")]
    public Task The_attempts_that_a_proxy_reports_count(string attempts, string script, string heard) =>
        ExpectAsync(heard, script, ClientWith(http => AddHandler(http, async (request, send) =>
        {
            HttpResponseMessage response = await send(request);
            response.Headers.Add("x-envoy-attempt-count", attempts);
            return response;
        })));

    [Theory]
    [InlineData("400", "in doubt")]
    [InlineData("402", "refused")]
    public async Task Behind_a_proxy_that_retries_only_a_refusal_that_speaks_for_the_key_is_certain(string script, string expected)
    {
        HttpClient client = ClientWith(_ => { });
        var service = new HttpService<Order> { Client = () => client, Path = CallingNode.PathOf };
        using IDisposable route = RequestValues.Set(CallingNode.Via, CallingNode.Proxy);

        (string ofService, _) = await node.CallAsync(script, service);
        (string ofFunction, _) = await node.CallAsync(script, effects => effects.AddService<Order, string>(CallingNode.Destination, RefuseAsync));

        Assert.Equal(($"{expected} {script}", expected), (ofService, ofFunction));

        async Task<string> RefuseAsync(Order order, string key, CancellationToken cancellation)
        {
            using HttpResponseMessage response = await client.PostAsync($"{order.Id}/{order.Script}", new StringContent(""), cancellation);
            throw new RefusedException($"{response.StatusCode}");
        }
    }

    [Fact]
    public Task Retries_from_a_background_worker_leave_a_refusal_in_doubt() => ExpectAsync("in doubt 400", "504-400", ClientWith(http =>
        AddHandler(http, (request, send) =>
        {
            using (ExecutionContext.SuppressFlow())
            {
                return Task.Run(async () =>
                {
                    (await send(await CopyAsync(request))).Dispose();
                    return await send(await CopyAsync(request));
                });
            }
        })));

    [Theory]
    [InlineData("400", "refused 400")]
    [InlineData("504-400", "in doubt 400")]
    public async Task Copies_are_counted_over_http_2_and_the_tunnel_of_a_proxy_is_none(string script, string heard)
    {
        using var maker = new CertificateMaker();
        var issued = maker.Issue("provider", ["provider"], asPfx: true);
        using X509Certificate2 certificate = X509CertificateLoader.LoadPkcs12FromFile(issued.CertificatePath!, issued.Password);
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, listen => listen.UseHttps(certificate)));
        await using WebApplication provider = builder.Build();
        provider.MapPost("/{**path}", (HttpRequest request) => Results.StatusCode(request.Protocol == "HTTP/2" ? StatusFor(request.Path) : 505));
        await provider.StartAsync(CancellationToken.None);
        var tunnelled = new SocketsHttpHandler { Proxy = new WebProxy(node.Provider.Address) };
        tunnelled.SslOptions.RemoteCertificateValidationCallback = (_, shown, _, _) => certificate.Equals(shown);
        HttpClient client = ClientWith(AddResilience, tunnelled);
        client.BaseAddress = new Uri(provider.Urls.Single());

        await ExpectAsync(heard, script, client, version: HttpVersion.Version20);

        Assert.Single(node.Provider.KeysOf(client.BaseAddress.Authority));
    }

    private static void AddResilience(IHttpClientBuilder http) => http.AddStandardResilienceHandler(options =>
    {
        options.Retry.Delay = TimeSpan.Zero;
        options.AttemptTimeout.Timeout = Long;
        options.TotalRequestTimeout.Timeout = 2 * Long;
        options.CircuitBreaker.SamplingDuration = 2 * Long;
    });

    private static void AddHandler(IHttpClientBuilder http, Func<HttpRequestMessage, Send, Task<HttpResponseMessage>> handle) =>
        http.AddHttpMessageHandler(() => new Handler(handle));

    private static async Task<HttpRequestMessage> CopyAsync(HttpRequestMessage request) =>
        new(request.Method, request.RequestUri) { Content = new StringContent(await request.Content!.ReadAsStringAsync()) };

    private int StatusFor(string path) => int.Parse(node.Provider.Take(path, key: ""), CultureInfo.InvariantCulture);

    private HttpClient ClientWith(Action<IHttpClientBuilder> configure, HttpMessageHandler? primary = null)
    {
        IServiceCollection services = new ServiceCollection().ConfigureHttpClientDefaults(configure);
        services.AddHttpClient("provider", client => client.BaseAddress = node.Provider.Address)
            .ConfigurePrimaryHttpMessageHandler(() => primary ?? new SocketsHttpHandler { UseProxy = false });
        return services.BuildServiceProvider().GetRequiredService<IHttpClientFactory>().CreateClient("provider");
    }

    private async Task ExpectAsync(string expected, string script, HttpClient client, HttpMethod? method = null, Version? version = null)
    {
        (string heard, string[] keys) = await node.CallAsync(script, new HttpService<Order>
        {
            Client = () => client,
            Method = method ?? HttpMethod.Post,
            Path = CallingNode.PathOf,
            Configure = (_, _, request) => request.Version = version ?? request.Version,
        });

        Assert.Equal((expected, script.Split('-').Length), (heard, keys.Length));
    }

    private sealed class Handler(Func<HttpRequestMessage, Send, Task<HttpResponseMessage>> handle) : DelegatingHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            handle(request, each => base.SendAsync(each, cancellationToken));
    }
}
