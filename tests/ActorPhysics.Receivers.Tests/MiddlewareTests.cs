using System.Security.Cryptography;
using ActorPhysics.Receivers.AspNetCore;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace ActorPhysics.Receivers.Tests;

/// <summary>What the middleware stores and replays.</summary>
public sealed class MiddlewareTests : IDisposable
{
    private readonly HttpClient _client = new(new SocketsHttpHandler { AllowAutoRedirect = false });
    private int _status = 201;
    private int _requests;
    private int _completed;

    public void Dispose() => _client.Dispose();

    [Theory]
    [MemberData(nameof(Database.Kinds), MemberType = typeof(Database))]
    public async Task Every_answer_that_the_sender_retries_is_rolled_back(string kind)
    {
        await using Database database = await Database.CreateAsync(kind);
        await using WebApplication service = await StartAsync(database);
        foreach (int status in (int[])[408, 409, 429, 425, 421, 423, 460, 499, 412, 401, 403, 404, 302, 307, 503, 201])
        {
            _status = status;
            Assert.Equal(status, await StatusAsync(service, "k"));
            Assert.Equal(status == 201 ? 1 : 0, await database.CountAsync());
        }
    }

    [Theory]
    [MemberData(nameof(Database.Kinds), MemberType = typeof(Database))]
    public async Task A_replay_keeps_the_endpoints_headers_but_not_cookies_or_those_of_outer_middleware(string kind)
    {
        await using Database database = await Database.CreateAsync(kind);
        await using WebApplication service = await StartAsync(database);
        using HttpResponseMessage first = await PostAsync(service, "k");
        using HttpResponseMessage replay = await PostAsync(service, "k");

        Assert.All([first, replay], response => Assert.Equal("/payouts?id=7&at=a%20b", response.Headers.Location?.OriginalString));
        Assert.All([first, replay], response => Assert.Equal(["<a>", "<b>"], response.Headers.GetValues("Link")));
        Assert.Equal((true, false), (first.Headers.Contains("Set-Cookie"), replay.Headers.Contains("Set-Cookie")));
        Assert.All([first, replay], response => Assert.True(response.Headers.Contains("Idempotency-Stored")));
        Assert.Equal(["2"], replay.Headers.GetValues("Request-Number"));
        Assert.Equal("paid", await replay.Content.ReadAsStringAsync(CancellationToken.None));
    }

    [Theory]
    [InlineData(204)]
    [InlineData(205)]
    public async Task A_status_without_content_gets_no_body(int status)
    {
        await using Database database = await Database.CreateAsync("sqlite");
        await using WebApplication service = await StartAsync(database);
        _status = status;

        Assert.Equal((status, status), (await StatusAsync(service, "k"), await StatusAsync(service, "k")));
        await service.StopAsync(CancellationToken.None);
        Assert.Equal(2, _completed);
    }

    [Theory]
    [InlineData("k", "\"k\"", 1)]
    [InlineData("a\\\"b", "\"a\\\\\\\"b\"", 1)]
    [InlineData("k", "\"k", 2)]
    public async Task A_quoted_key_is_the_same_key(string bare, string quoted, int runs)
    {
        await using Database database = await Database.CreateAsync("sqlite");
        await using WebApplication service = await StartAsync(database);

        Assert.Equal((201, 201), (await StatusAsync(service, quoted), await StatusAsync(service, bare)));
        Assert.Equal(runs, await database.CountAsync());
        Assert.Equal(400, await StatusAsync(service, "\"\""));
    }

    [Theory]
    [MemberData(nameof(Database.Kinds), MemberType = typeof(Database))]
    public async Task Receipts_of_the_first_release_are_replayed_unless_they_are_retryable_errors(string kind)
    {
        (string Key, int Stored, int Expected)[] receipts =
        [
            ("a", 200, 200), ("\"b\"", 200, 200), ("c", 402, 402), ("d", 303, 303), ("e", 408, 201), ("f", 409, 201), ("\"g\"", 429, 201),
            ("h", 423, 423),
        ];
        string hash = Convert.ToHexString(SHA256.HashData("pay"u8));
        (string blob, string hex) = kind == "sqlite" ? ("BLOB", "x'") : ("BYTEA", @"'\x");
        await using Database database = await Database.CreateAsync(kind);
        await using (IReceiptTransaction transaction = await database.Open().BeginAsync("", "", default))
        {
            await Database.RunAsync(transaction, $"""
                DROP TABLE effect_answers;
                CREATE TABLE effect_answers (source TEXT NOT NULL, effect_key TEXT NOT NULL, body_hash {blob} NOT NULL, emitted_ms BIGINT NOT NULL,
                  status INTEGER NOT NULL, content_type TEXT NOT NULL, body {blob} NOT NULL, PRIMARY KEY (source, effect_key));
                INSERT INTO effect_answers VALUES {string.Join(',', receipts.Select(row => $"('', '{row.Key}', {hex}{hash}', 1000, {row.Stored}, '', {hex}')"))}
                """);
            await transaction.CommitAsync(default);
        }

        await database.Open().PrepareAsync(default);
        await using WebApplication service = await StartAsync(database);

        foreach ((string key, _, int expected) in receipts.Concat(receipts))
        {
            Assert.Equal((key, expected), (key, await StatusAsync(service, key)));
        }

        Assert.Equal(3, await database.CountAsync());
    }

    private Task<WebApplication> StartAsync(Database database) => WebService.StartAsync(app => app
        .Use(async (context, next) =>
        {
            context.Response.Headers["Request-Number"] = $"{++_requests}";
            await next(context);
            Interlocked.Increment(ref _completed);
        })
        .UseFencedReceiver("/pay", new FencedReceiver(database.Open(), new ReceiverOptions { RequireCertificate = false }))
        .Run(async context =>
        {
            await Database.RunAsync(context.GetReceiptTransaction(), "INSERT INTO done VALUES ('paid', 1)");
            context.Response.StatusCode = _status;
            context.Response.Headers.Location = "/payouts?id=7&at=a%20b";
            context.Response.Headers.Link = (string[])["<a>", "<b>"];
            context.Response.Headers.SetCookie = "visit=1";
            await context.Response.WriteAsync("paid", context.RequestAborted);
        }));

    private async Task<int> StatusAsync(WebApplication service, string key)
    {
        using HttpResponseMessage response = await PostAsync(service, key);
        return (int)response.StatusCode;
    }

    private async Task<HttpResponseMessage> PostAsync(WebApplication service, string key)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, service.At("/pay")) { Content = new StringContent("pay") };
        request.Headers.Add("Idempotency-Key", key);
        request.Headers.Add("Effect-Emitted-At", "1000");
        return await _client.SendAsync(request, CancellationToken.None);
    }
}
