using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Services;
using ActorPhysics.Entities.Types;
using ActorPhysics.Machines.Effects;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace ActorPhysics.Hosts.Tests.Entities;

public sealed class ServiceCallTests(ServiceCallTests.Shop shop) : IClassFixture<ServiceCallTests.Shop>
{
    [Fact]
    public async Task A_request_reaches_only_the_function_for_its_own_type()
    {
        Assert.Equal("debit", (await shop.CallAsync("functions", "debit")).Reply);
        Assert.Equal("credit", (await shop.CallAsync("functions", "credit")).Reply);

        Told other = await shop.CallAsync("debits", "credit");
        Assert.Equal((null, false), (other.Reply, other.IsInDoubt));
        Assert.Matches("takes .*Debit, but not .*Credit", other.Failure);
    }

    [Theory]
    [InlineData("at once")]
    [InlineData("on another thread")]
    public async Task An_async_void_method_that_throws_in_a_function_fails_the_attempt(string script)
    {
        Told told = await shop.CallAsync("careless", script);

        Assert.Equal((true, 3), (told.IsInDoubt, shop.Attempts[script]));
        Assert.Contains("stray", told.Failure, StringComparison.Ordinal);
    }

    [Fact]
    public void A_destination_takes_each_type_once()
    {
        static EffectDeliverers Add(EffectDeliverers effects) => effects.AddService<Debit, string>("d", (_, _, _) => Task.FromResult(""));

        Assert.Throws<ArgumentException>(() => Add(Add(new EffectDeliverers())));
        Assert.Throws<ArgumentException>(() => Add(new EffectDeliverers().Add("d", (_, _) => Task.FromResult(DeliveryResult.Delivered))));
    }

    [Theory]
    [InlineData("402", 402, false, 1, "the end")]
    [InlineData("409", 409, true, 3, "the end")]
    [InlineData("410", 410, true, 1, "the end")]
    [InlineData("412", 412, true, 3, "the end")]
    [InlineData("421", 421, true, 3, "the end")]
    [InlineData("423", 423, true, 3, "the end")]
    [InlineData("460", 460, true, 3, "the end")]
    [InlineData("499", 499, true, 3, "the end")]
    [InlineData("500", 500, true, 3, "the end")]
    [InlineData("refused", 409, false, 1, "no money")]
    [InlineData("reused", 422, true, 1, "another request")]
    [InlineData("endless", 200, true, 1, "xxx")]
    [InlineData("endless error", 400, false, 1, "xxx")]
    public async Task A_failure_is_told_truthfully_with_status_and_body(string script, int status, bool isInDoubt, int attempts, string body)
    {
        Told told = await shop.CallAsync("web", script);

        Assert.Equal((status, isInDoubt, attempts), (told.Status, told.IsInDoubt, shop.Attempts[script]));
        Assert.Contains(body, told.Body);
    }

    [Theory]
    [InlineData("cut, 402", true)]
    [InlineData("cut, refused", true)]
    [InlineData("303, 402", true)]
    [InlineData("dropped, 400", true)]
    [InlineData("504, 405", true)]
    [InlineData("504, 429, 422", true)]
    [InlineData("504, 402", false)]
    [InlineData("504, refused", false)]
    [InlineData("504, replayed", false)]
    [InlineData("504, stored", false)]
    [InlineData("429, 401, 400", false)]
    [InlineData("unavailable, 400", false)]
    public async Task A_refusal_is_certain_only_if_it_speaks_for_the_earlier_attempts_too(string script, bool isInDoubt)
    {
        Told told = await shop.CallAsync("web", script);

        Assert.Equal((isInDoubt, script.Split(", ").Length), (told.IsInDoubt, shop.Attempts[script]));
        Assert.InRange(told.Status!.Value, 400, 499);
    }

    [Theory]
    [InlineData("400", true)]
    [InlineData("429, 402", false)]
    public async Task An_earlier_leader_may_have_made_an_attempt(string script, bool isInDoubt) =>
        Assert.Equal(isInDoubt, (await shop.CallAsync("inherited", script)).IsInDoubt);

    [Fact]
    public async Task An_attempt_without_a_connection_leaves_a_refusal_certain()
    {
        Told told = await shop.CallAsync("late", "422");

        Assert.Equal((422, false), (told.Status, told.IsInDoubt));
    }

    [Theory]
    [InlineData("change, escape", true)]
    [InlineData("change, transaction", true)]
    [InlineData("change, fail, escape", true)]
    [InlineData("escape", false)]
    [InlineData("change, refuse", false)]
    public async Task A_refusal_that_escapes_a_function_is_in_doubt_after_a_change(string script, bool isInDoubt)
    {
        Told told = await shop.CallAsync("wallets", script);

        Assert.Equal((isInDoubt, "not enough money"), (told.IsInDoubt, told.Failure));
    }

    [Fact]
    public async Task A_function_cannot_refuse_for_an_attempt_that_is_still_running_or_has_returned()
    {
        var slow = new TaskCompletionSource<string>();
        int attempts = 0;
        var routes = new ServiceRoutes("cards");
        routes.AddFunction<Debit, string>((_, _, _) => attempts++ == 0 ? slow.Task : throw new RefusedException("duplicate"));
        var effect = new OutboundEffect(default, "cards", "", """{"script":"s"}"""u8.ToArray(), default, null);
        var delivery = new EffectDelivery(effect, 1, null!, null!) { History = new AttemptHistory() };

        Task<DeliveryResult> first = routes.DeliverAsync(delivery, CancellationToken.None);
        Assert.True((await routes.DeliverAsync(delivery, CancellationToken.None)).IsInDoubt);
        slow.SetResult("paid");
        await first;
        Assert.True((await routes.DeliverAsync(delivery, CancellationToken.None)).IsInDoubt);
    }

    [Theory]
    [InlineData("text 200 iso-8859-1 iso-8859-1", "Müller")]
    [InlineData("text 200 windows-1252 iso-8859-1", "Müller")]
    [InlineData("text 200 utf-16 utf-16", "Müller")]
    [InlineData("text 200 utf-16BE utf-16BE", "Müller")]
    [InlineData("text 200 iso-8859-1 utf-8", "MÃ¼ller")]
    [InlineData("text 200 unheard-of utf-8", "Müller")]
    [InlineData("text 402 iso-8859-1 iso-8859-1", "Müller")]
    [InlineData("text 200 us-ascii iso-8859-1", null)]
    [InlineData("long utf-16", null)]
    public async Task A_body_is_read_in_its_charset(string script, string? text)
    {
        Told told = await shop.CallAsync("web", script);

        Assert.Equal(text, told.IsInDoubt ? null : told.Reply ?? told.Body);
    }

    [Fact]
    public async Task A_compressed_body_is_named_as_such() =>
        Assert.Contains("compressed (gzip)", (await shop.CallAsync("web", "gzip")).Failure, StringComparison.Ordinal);

    [Fact]
    public async Task A_web_service_gets_ordinary_json_under_its_options()
    {
        Assert.Equal("""{"script":"echo","lines":[5,6],"totalCents":11}""", (await shop.CallAsync("web", "echo")).Reply);
        Assert.Equal("""{"script":"echo","lines":[5,6],"total_cents":11}""", (await shop.CallAsync("snake", "echo")).Reply);
    }

    [Theory]
    [InlineData("Answer<Debit>", 1UL)]
    [InlineData(nameof(PendingInvoice), 0UL)]
    public void A_call_that_the_last_release_left_in_its_stored_form_leaves_as_ordinary_json(string name, ulong answerToken)
    {
        var stored = ByteString.CopyFromUtf8("""{"script":"s","lines":[7]}""" + "\t \t\t  \t \t   ");
        var call = new EntityCall { AnswerToken = answerToken, Message = new Message { Name = name, Json = stored } };
        var outgoing = new OutgoingCall(call, new EntityTypes().Add(typeof(Buyer), "buyer"));

        EffectDelivery delivery = outgoing.ToDelivery(new(new OutboundEffect(default, "web", "", default, default, null), 1, null!, null!));

        Assert.Equal("""{"script":"s","lines":[7],"totalCents":7}""", Encoding.UTF8.GetString(delivery.Effect.Payload.Span));
        Assert.True(outgoing.Judge(DeliveryResult.Refused("another body") with { Status = 422 }).IsInDoubt);
    }

    [Theory]
    [BothHosts]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task Two_clusters_with_the_same_settings_send_different_keys(Host host)
    {
        async Task<string> IncarnationInFirstKeyAsync()
        {
            await using HostCluster cluster = await new HostCluster(host, nodes: 1)
            {
                Machines = (_, machines) => machines.AddEntity<Buyer>("buyer"),
                Effects = (_, effects) => effects.AddService<Debit, string>("keys", (_, key, _) => Task.FromResult(key)),
            }.StartAsync();
            return (await Shop.CallAsync(cluster.EntitiesOf(1), "keys", "debit")).Reply!.Split('-')[1];
        }

        Assert.Distinct(await Task.WhenAll(IncarnationInFirstKeyAsync(), IncarnationInFirstKeyAsync()));
    }

    public sealed record Buy(string Destination, string Script);

    public record PendingInvoice(string Script)
    {
        public List<int> Lines { get; } = [];
        public int TotalCents => Lines.Sum();
    }

    public sealed record Debit(string Script) : PendingInvoice(Script), IRequest<string>;

    public sealed record Credit(string Script) : PendingInvoice(Script), IRequest<string>;

    public sealed record Told(string? Reply, string? Failure, bool IsInDoubt, int? Status, string? Body);

    public sealed class BuyerState
    {
        public Told? Told { get; set; }
    }

    public sealed class Buyer : Entity<BuyerState>
    {
        public void Handle(Buy buy) =>
            Call(buy.Destination, buy.Script == "credit" ? new Credit(buy.Script) : new Debit(buy.Script) { Lines = { 5, 6 } });

        public void Handle(Answer<Debit, string> answer) => Keep(answer);

        public void Handle(Answer<Credit, string> answer) => Keep(answer);

        private void Keep<T>(Answer<T, string> answer)
            where T : IRequest<string> => State.Told = new Told(answer.Reply, answer.Failure, answer.IsInDoubt, answer.Status, answer.Body);
    }

    /// <summary>One node, and a provider that answers as each request's script says.</summary>
    public sealed class Shop : IAsyncLifetime
    {
        private static readonly JsonSerializerOptions SnakeCase = new() { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower };

        private static readonly HttpClient Http = new();
        private static readonly HttpClient Unconnected = new(new SocketsHttpHandler { ConnectCallback = (_, _) => throw new IOException("down") });

        private WebApplication _provider = null!;
        private HostCluster _cluster = null!;

        public ConcurrentDictionary<string, int> Attempts { get; } = [];

        public static async Task<Told> CallAsync(EntityClient entities, string destination, string script)
        {
            string id = $"{destination} {script}";
            using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(3));
            await entities.Get<Buyer>(id).AskAsync(new Buy(destination, script), cancellation: deadline.Token);
            return await entities.States<BuyerState>().WatchAsync(id, cancellation: deadline.Token)
                .Select(change => change.State?.Told).OfType<Told>().FirstAsync(deadline.Token);
        }

        public Task<Told> CallAsync(string destination, string script) => CallAsync(_cluster.EntitiesOf(1), destination, script);

        public async Task InitializeAsync()
        {
            _provider = await LoopbackService.StartAsync(app => app.MapPost("/", Serve));
            var address = new Uri(_provider.Urls.Single());
            var web = new HttpEffectDeliverer(Http, address);
            var down = new HttpEffectDeliverer(Unconnected, address);
            _cluster = await new HostCluster(Host.Standalone, nodes: 1, "effects { max-attempts = 3, min-backoff = 10 ms, timeout = 5 m }")
            {
                Machines = (_, machines) => machines.AddEntity<Buyer>("buyer").AddEntity<Wallet>("wallet"),
                Effects = (_, effects) => effects
                    .Add("inherited", (delivery, cancellation) => web.DeliverAsync(Inherited(delivery), cancellation))
                    .Add("late", (delivery, cancellation) => (delivery.Attempt == 1 ? down : web).DeliverAsync(delivery, cancellation))
                    .AddService<Debit, string>("wallets", (debit, _, cancellation) => UseWalletAsync(debit.Script, cancellation))
                    .AddWebService("web", address)
                    .SetPolicy("web", new DestinationPolicy { ProxyRetries = false })
                    .SetPolicy("late", new DestinationPolicy { ProxyRetries = false })
                    .AddWebService<Debit, string>("snake", address, SnakeCase)
                    .AddService<Debit, string>("careless", (debit, _, _) => ForgetAwaitAsync(debit.Script))
                    .AddService<Debit, string>("debits", (_, _, _) => Task.FromResult("debit"))
                    .AddService<Debit, string>("functions", (_, _, _) => Task.FromResult("debit"))
                    .AddService<Credit, string>("functions", (_, _, _) => Task.FromResult("credit")),
            }.StartAsync();
        }

        public async Task DisposeAsync()
        {
            await _cluster.DisposeAsync();
            await _provider.DisposeAsync();
        }

        private static IResult Endless(HttpContext http, int status) => Results.Stream(async _ =>
        {
            http.Response.StatusCode = status;
            while (!http.RequestAborted.IsCancellationRequested)
            {
                await http.Response.WriteAsync(new string('x', 16 * 1024), http.RequestAborted);
            }
        });

        /// <summary>The call as a leader sees it who has not emitted it.</summary>
        private static EffectDelivery Inherited(EffectDelivery delivery) => delivery with { KnowsAllAttempts = false };

        private static IResult Bytes(HttpContext http, int status, string contentType, byte[] body, (string Name, string Value)? header = null)
        {
            http.Response.StatusCode = status;
            if (header is var (name, value))
            {
                http.Response.Headers[name] = value;
            }

            return Results.Bytes(body, contentType);
        }

        /// <summary>Promises more bytes than it sends, so that the server closes the connection.</summary>
        private static IResult Cut(HttpContext http) => Results.Stream(async body =>
        {
            http.Response.ContentLength = 100;
            await body.WriteAsync("\"paid"u8.ToArray(), http.RequestAborted);
        });

        private static IResult Dropped(HttpContext http)
        {
            http.Abort();
            return Results.Empty;
        }

        private async Task<string> UseWalletAsync(string script, CancellationToken cancellation)
        {
            // A retry skips steps, and so sends another request in the first one's place.
            EntityClient entities = _cluster.EntitiesOf(1).WithoutAutomaticKeys();
            bool isFirst = Attempts.AddOrUpdate(script, 1, (_, before) => before + 1) == 1;
            foreach (string step in script.Split(", ").Skip(isFirst ? 0 : 2))
            {
                await (step switch
                {
                    "change" => entities.Get<Wallet>(script).AskAsync(new Add(1), cancellation: cancellation),
                    "escape" => entities.Get<Wallet>(script).AskAsync(new Add(-5), cancellation: cancellation),
                    "transaction" => entities.TransactAsync(
                        transaction => transaction.Get<Wallet>(script).AskAsync(new Add(-5), cancellation: cancellation), cancellation),
                    "refuse" => throw new RefusedException("not enough money"),
                    _ => throw new IOException("lost"),
                });
            }

            return "done";
        }

        private async Task<string> ForgetAwaitAsync(string script)
        {
            Attempts.AddOrUpdate(script, 1, (_, before) => before + 1);
            await Task.CompletedTask.ConfigureAwait(script == "at once" ? ConfigureAwaitOptions.None : ConfigureAwaitOptions.ForceYielding);
            Scripted.Stray(async () =>
            {
                await Task.Yield();
                throw new InvalidOperationException("stray");
            });
            return "done";
        }

        private IResult Serve(JsonElement request, HttpContext http)
        {
            string script = request.GetProperty("script").GetString()!;
            int attempt = Attempts.AddOrUpdate(script, 1, (_, before) => before + 1);
            string step = script.Split(", ").Take(attempt).Last();
            if (step.Split(' ') is ["text", var status, var declared, var actual])
            {
                byte[] text = Encoding.GetEncoding(actual).GetBytes("Müller");
                return Bytes(http, JsonSerializer.Deserialize<int>(status), $"text/plain; charset={declared}", text);
            }

            return step switch
            {
                "cut" => Cut(http),
                "dropped" => Dropped(http),
                "replayed" => Bytes(http, 400, "text/plain", [], ("Idempotency-Replayed", "true")),
                "stored" => Bytes(http, 422, "text/plain", [], ("Idempotency-Stored", "true")),
                "unavailable" => throw new EntityException(EntityFailure.UnknownRequest, "another build"),
                "gzip" => Bytes(http, 200, "application/json", [0x1F, 0x8B, 0x08], ("Content-Encoding", "gzip")),
                "long utf-16" => Bytes(http, 200, "text/plain; charset=utf-16", Encoding.Unicode.GetBytes(new string('x', 800_000))),
                "echo" => Results.Text(request.GetRawText()),
                "refused" => throw new RefusedException("no money"),
                "reused" => throw new EntityException(EntityFailure.KeyReused, "another request"),
                "endless" => Endless(http, 200),
                "endless error" => Endless(http, 400),
                _ => Results.Text("the end".PadLeft(5000), statusCode: JsonSerializer.Deserialize<int>(step)),
            };
        }
    }
}
