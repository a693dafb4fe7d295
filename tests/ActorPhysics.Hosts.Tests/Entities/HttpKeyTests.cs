using System.Buffers;
using System.Security.Claims;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Http;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Wire.Machines;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.HttpResults;
using Microsoft.AspNetCore.Mvc;
using Microsoft.AspNetCore.Mvc.Infrastructure;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Hosts.Tests.Entities;

public sealed class HttpKeyTests(HttpKeyTests.OneNode node) : IClassFixture<HttpKeyTests.OneNode>
{
    private static readonly ServiceProvider Services = new ServiceCollection().AddLogging().AddMvcCore().Services.BuildServiceProvider();

    // The test's key, and the id of its wallet.
    private readonly string _id = Guid.NewGuid().ToString();

    private EntityClient Entities => node.Cluster.EntitiesOf(1);

    private EntityRef Wallet => Entities.Get<Wallet>(_id);

    [Theory]
    [InlineData("client_id=a", "client_id=b")]
    [InlineData("email=a", "email=b")]
    [InlineData("sub=1 iss=a", "sub=1 iss=b")]
    [InlineData("sub=1=https://a.example", "sub=1=https://b.example")]
    [InlineData("sub=1 tenant_id=a", "sub=1 tenant_id=b")]
    [InlineData("client_id=a user_id=1", "client_id=a user_id=2")]
    [InlineData("", "client_id=a")]
    [InlineData("sub=1 oid=a iss=a", "sub=1 oid=b iss=b")]
    [InlineData("sub=1 oid=a tid=a", "sub=1 oid=a tid=b")]
    public async Task Each_caller_gets_the_reply_to_their_own_request(string one, string other)
    {
        List<long> replies = [];
        foreach (string caller in (string[])[one, other, one, other])
        {
            replies.Add(await Wallet.AskAsync(new Add(1), Request(caller)));
            replies.Add(await AddInTransactionAsync(Request(caller), cents => cents));
        }

        Assert.Equal([1, 2, 3, 4, 1, 2, 3, 4], replies);
    }

    [Fact]
    public async Task Callers_who_race_for_one_key_each_count_once()
    {
        long[] replies = await Task.WhenAll(Enumerable.Range(0, 8).Select(i => Wallet.AskAsync(new Add(1), Request($"client_id={i / 2}"))));

        Assert.Equal([1, 1, 2, 2, 3, 3, 4, 4], replies.Order());
    }

    [Fact]
    public async Task A_renewed_token_is_the_same_caller()
    {
        await Wallet.AskAsync(new Add(1), Request("sub=1 jti=a name=old"));

        Assert.Equal(1, await Wallet.AskAsync(new Add(1), Request("name=new role=admin jti=b sub=1")));
    }

    [Fact]
    public async Task A_client_with_another_unknown_claim_neither_gets_the_reply_nor_counts_again()
    {
        // The first client takes the plain key, and the second a hashed one.
        foreach (string client in (string[])["azp=a", "azp=b"])
        {
            long asked = await Wallet.AskAsync(new Add(1), Request($"{client} badge=1 jti=a exp=1"));
            long transacted = await AddInTransactionAsync(Request($"{client} badge=1 jti=a exp=1"), cents => cents);

            await EntityCluster.FailsAsync(EntityFailure.KeyReused, () => Wallet.AskAsync(new Add(1), Request($"{client} badge=2")));
            await EntityCluster.FailsAsync(EntityFailure.KeyReused, () => AddInTransactionAsync(Request($"{client} badge=2"), cents => cents));
            Assert.Equal(asked, await Wallet.AskAsync(new Add(1), Request($"{client} badge=1 jti=b exp=2 scope=all")));
            Assert.Equal(transacted, await AddInTransactionAsync(Request($"{client} badge=1 jti=b exp=2"), cents => cents));
        }

        Assert.Equal(4, await Wallet.AskAsync(new Add(0), Request(hasKey: false)));
    }

    [Theory]
    [InlineData("name=api x500distinguishedname=Acme thumbprint=1", "name=api x500distinguishedname=Globex thumbprint=2")]
    [InlineData("name=api thumbprint=1", "name=api thumbprint=2")]
    [InlineData("name=jo employee_no=1", "name=jo employee_no=2")]
    [InlineData("name=jo | api_key_id=1", "name=jo | api_key_id=2")]
    [InlineData("sub=gateway | name=jo employee_no=1", "sub=gateway | name=jo employee_no=2")]
    [InlineData("sub=1 client_id=c idp=local", "sub=1 client_id=c")]
    [InlineData("sub=1", "sub=1 azp=c idp=local")]
    [InlineData("sub=1=https://a.example iss=https://a.example=https://a.example", "nameidentifier=1=https://a.example")]
    [InlineData("sub=s=v1 oid=o=v1 appid=c=v1 iss=v1=v1", "sub=s=v2 oid=o=v2 azp=c=v2 iss=v2=v2")]
    [InlineData("email=a idp=local", "email=a")]
    [InlineData("appid=c", "azp=c")]
    [InlineData("sub=1 CompanyId=1", "sub=1 CompanyId=2")]
    [InlineData("sub=1 extension_TenantId=a", "sub=1 extension_TenantId=b")]
    [InlineData("sub=1 | tenant_name=a", "sub=1 | tenant_name=b")]
    public async Task Who_may_or_may_not_be_the_first_caller_neither_gets_the_reply_nor_counts_again(string first, string second)
    {
        string mapped = second.Replace("nameidentifier", ClaimTypes.NameIdentifier, StringComparison.Ordinal);
        await Wallet.AskAsync(new Add(1), Request(first));
        await AddInTransactionAsync(Request(first), cents => cents);

        await EntityCluster.FailsAsync(EntityFailure.KeyReused, () => Wallet.AskAsync(new Add(1), Request(mapped)));
        await EntityCluster.FailsAsync(EntityFailure.KeyReused, () => AddInTransactionAsync(Request(mapped), cents => cents));
        Assert.Equal(1, await Wallet.AskAsync(new Add(1), Request(first)));
    }

    [Theory]
    [InlineData("name=api x500distinguishedname=Acme thumbprint=1", "name=api x500distinguishedname=Acme thumbprint=2 serialnumber=2")]
    [InlineData("name=jo employee_no=1 exp=1", "name=jo employee_no=1 exp=2 role=admin")]
    [InlineData("sub=1 | sub=2", "sub=2 | sub=1")]
    public async Task The_same_caller_gets_the_first_reply(string first, string repeat)
    {
        await Wallet.AskAsync(new Add(1), Request(first));

        Assert.Equal(1, await Wallet.AskAsync(new Add(1), Request(repeat)));
    }

    [Fact]
    public async Task A_receipt_whose_owner_has_the_earlier_form_gives_its_reply()
    {
        const string Caller = "19:16:6:Bearer3:sub1:1";
        static byte[] Hash(string text) => SHA256.HashData(Encoding.UTF8.GetBytes(text));
        ulong upper = BitConverter.ToUInt64(Hash(Caller)) & 0xFFFF_FFFF_0000_0000;
        await Task.Run(() =>
        {
            KeyOwner.Enter(upper | BitConverter.ToUInt32(Hash(Caller + "0:")) | 1);
            return Wallet.AskAsync(new Add(1), $"1\n{_id}", CancellationToken.None);
        }, CancellationToken.None);

        Assert.Equal(1, await Wallet.AskAsync(new Add(1), Request("sub=1")));
    }

    [Fact]
    public async Task An_anonymous_caller_never_gets_the_reply_of_a_signed_in_one()
    {
        await Wallet.AskAsync(new Add(1), Request("client_id=a"));
        await AddInTransactionAsync(Request("client_id=a"), cents => cents);

        await EntityCluster.FailsAsync(EntityFailure.KeyReused, () => Wallet.AskAsync(new Add(1), Request()));
        await EntityCluster.FailsAsync(EntityFailure.KeyReused, () => AddInTransactionAsync(Request(), cents => cents));
    }

    [Fact]
    public async Task A_caller_who_cannot_be_told_apart_has_no_keys_until_the_application_says_how()
    {
        await using ServiceProvider badges = new ServiceCollection()
            .Configure<EntityHttpOptions>(options => options.CallerOf = http => http.User.FindFirstValue("badge")).BuildServiceProvider();
        Task<long> AddAsync(string claims) => Wallet.AskAsync(new Add(1), Request(claims, services: badges));

        await EntityCluster.FailsAsync(EntityFailure.InvalidRequest, () => Wallet.AskAsync(new Add(1), Request("badge=a iss=x")));
        await EntityCluster.FailsAsync(EntityFailure.InvalidRequest, () => AddAsync("sub=1"));
        Assert.Equal((1, 2, 1), (await AddAsync("badge=a sub=1"), await AddAsync("badge=b sub=1"), await AddAsync("badge=a sub=2")));
        Assert.Equal(3, await Wallet.AskAsync(new Add(1), Request("badge=a", hasKey: false)));
    }

    [Theory]
    [InlineData("sub=1 iss=a", "1\n")]
    [InlineData("client_id=a", "")]
    [InlineData("", "")]
    public async Task A_repeat_counts_once_between_this_build_and_the_keys_of_the_last_release(string claims, string formerPrefix)
    {
        EntityRef other = Entities.Get<Wallet>(_id + "b");
        await Wallet.AskAsync(new Add(1), formerPrefix + _id, CancellationToken.None);
        await other.AskAsync(new Add(1), Request(claims));

        Assert.Equal(1, await Wallet.AskAsync(new Add(1), Request(claims)));
        Assert.Equal(1, await other.AskAsync(new Add(1), formerPrefix + _id, CancellationToken.None));
    }

    [Fact]
    public async Task Every_call_of_a_request_counts_once_and_a_repeat_makes_those_that_are_left()
    {
        Task<long[]> AddAsync(HttpContext http, params long[] amounts) => Task.WhenAll(amounts.Select(each => Wallet.AskAsync(new Add(each), http)));

        Assert.Equal([1, 2], (await AddAsync(Request(), 1, 1)).AsEnumerable());
        await EntityCluster.FailsAsync(EntityFailure.KeyReused, () => AddAsync(Request(), 5, 1, 1));
        Assert.Equal([1, 2, 7], (await AddAsync(Request(), 1, 1, 5)).AsEnumerable());
        foreach (HttpContext http in (HttpContext[])[Request(), Request()])
        {
            Assert.Equal((8, 9), (await AddInTransactionAsync(http, cents => cents), await AddInTransactionAsync(http, cents => cents)));
        }
    }

    [Fact]
    public async Task A_call_that_the_endpoint_tries_again_keeps_its_key()
    {
        bool fails = true;
        Run run = Tests.Entities.Wallet.Hook(() => Assert.False(fails));
        HttpContext http = Request();
        await EntityCluster.FailsAsync(EntityFailure.HandlerFailed, () => Wallet.AskAsync(run, http));
        fails = false;
        await Wallet.AskAsync(run with { }, http);
        await Wallet.AskAsync(run, Request());

        Assert.Single((await Entities.States<WalletState>().GetAsync(_id, CancellationToken.None))!.Notes);
    }

    [Theory]
    [InlineData(true, 1, true)]
    [InlineData(false, 1, true)]
    [InlineData(true, 0, false)]
    [InlineData(false, 0, false)]
    public async Task A_problem_says_whether_an_earlier_call_changed_something(bool hasKey, long first, bool mayHaveTakenEffect)
    {
        IApplicationBuilder app = new ApplicationBuilder(Services).UseEntityProblemDetails();
        app.Run(async http =>
        {
            await Wallet.AskAsync(new Add(first), http);
            await Wallet.AskAsync(new Add(-5), http);
        });
        HttpContext request = Request(hasKey: hasKey);
        await app.Build()(request);

        Assert.Equal(409, request.Response.StatusCode);
        Assert.Equal(mayHaveTakenEffect, JsonElement.Parse(BodyOf(request)).GetProperty("mayHaveTakenEffect").GetBoolean());
    }

    [Fact]
    public async Task A_repeat_that_makes_other_calls_is_told_that_the_request_may_have_taken_effect()
    {
        IApplicationBuilder app = new ApplicationBuilder(Services).UseEntityProblemDetails();
        app.Run(http => Wallet.AskAsync(new Add(2), http));
        await Wallet.AskAsync(new Add(1), Request());
        HttpContext repeat = Request();
        await app.Build()(repeat);

        Assert.Equal(422, repeat.Response.StatusCode);
        Assert.True(JsonElement.Parse(BodyOf(repeat)).GetProperty("mayHaveTakenEffect").GetBoolean());
    }

    [Fact]
    public async Task A_problem_of_a_controller_keeps_its_content_type_in_a_repeat()
    {
        static ObjectResult Problem(long cents) => new(new ProblemDetails { Status = 402, Detail = "no", Extensions = { ["cents"] = cents } });
        foreach (HttpContext http in (HttpContext[])[Request(), Request()])
        {
            await RespondAsync(await AddInTransactionAsync(http, Problem), http);

            Assert.StartsWith("application/problem+json", http.Response.ContentType, StringComparison.Ordinal);
            Assert.Equal((402, """{"status":402,"detail":"no","cents":1}"""), (http.Response.StatusCode, BodyOf(http)));
        }
    }

    [Fact]
    public async Task A_transaction_may_return_a_response_and_its_repeat_gets_the_same()
    {
        await AssertRepeatsAsync("""201 /w {"cents":1}""", cents => Results.Created("/w", new { cents }));
        await AssertRepeatsAsync("""201 /w {"cents":2}""", cents => TypedResults.Created("/w", new { cents }));
        await AssertRepeatsAsync<Results<Ok<long>, NotFound>>("200  3", cents => TypedResults.Ok(cents));
        await AssertRepeatsAsync("204  ", _ => TypedResults.NoContent());
        await AssertRepeatsAsync<object>("""200  {"cents":5}""", cents => new { cents });
        await AssertRepeatsAsync("""200  {"cents":6}""", cents => new OkObjectResult(new { cents }));
        await AssertRepeatsAsync<IActionResult>("409  7", cents => new ConflictObjectResult(cents));
        await AssertRepeatsAsync<ActionResult<long>>("200  8", cents => cents);
        await AssertRepeatsAsync("200  file", _ => Results.Stream(new MemoryStream("file"u8.ToArray())));
        await AssertRepeatsAsync("""200  {"cents":10}""", cents => new { cents });
        await AssertRepeatsAsync("200  [12]", cents => new[] { cents }.Select(each => each + 1));
    }

    [Fact]
    public async Task A_result_may_be_computed_from_an_ignored_member()
    {
        foreach (HttpContext http in (HttpContext[])[Request(), Request()])
        {
            Assert.Equal(1, (await AddInTransactionAsync(http, cents => new View(cents, null) { Rate = 4 })).Cents);
            Assert.Equal(2, (await AddInTransactionAsync(http, cents => TypedResults.Ok(new View(cents, null) { Rate = 4 }))).Value!.Cents);
        }
    }

    [Fact]
    public async Task A_result_may_be_as_large_as_its_json_allows()
    {
        string[] words = [.. Enumerable.Repeat("a", 50_000)];
        await AddInTransactionAsync(Request(), _ => TypedResults.Ok(words));

        Assert.Equal(words, (await AddInTransactionAsync(Request(), _ => TypedResults.Ok<string[]>([]))).Value);
    }

    [Fact]
    public async Task Results_pass_between_this_build_and_the_last_release()
    {
        await AssertPassesAsync(TypedResults.Created("/w", new Add(1)));
        await AssertPassesAsync(new Dictionary<string, object>(StringComparer.Ordinal) { ["N"] = 1 });
        await AssertPassesAsync<object>(new Add(1));
        await AssertPassesAsync(new View(1, new { Big = 2 }));
        await AssertRepeatsAsync<object>("""200  {"day":1}""", _ => new { Day = DayOfWeek.Monday });
    }

    [Fact]
    public async Task A_key_asks_nothing_more_of_a_transaction()
    {
        Task<long> AddAsync(HttpContext http, char letter) =>
            Entities.TransactAsync(http, new string(letter, 300_000), transaction => transaction.Get<Wallet>(_id).AskAsync(new Add(1), http));

        Assert.Equal((1, 1), (await AddAsync(Request(), 'a'), await AddAsync(Request(), 'a')));
        await EntityCluster.FailsAsync(EntityFailure.KeyReused, () => AddAsync(Request(), 'b'));
    }

    [Fact]
    public void A_repeatable_id_is_the_same_only_in_a_repeat()
    {
        HttpContext unkeyed = Request(hasKey: false);
        HttpContext otherKey = Request();
        otherKey.Request.Headers["Idempotency-Key"] = "other";
        HttpContext[] different = [Request(), Request("sub=1"), Request("sub=2"), otherKey, unkeyed, Request(hasKey: false)];

        Assert.Equal(Request("sub=1").RepeatableId(), Request("sub=1").RepeatableId());
        Assert.Equal(unkeyed.RepeatableId(), unkeyed.RepeatableId());
        Assert.Distinct(different.SelectMany(http => new[] { http.RepeatableId(), http.RepeatableId("second") }));
    }

    private static string BodyOf(HttpContext http) => Encoding.UTF8.GetString(((MemoryStream)http.Response.Body).ToArray());

    private static Task RespondAsync(object? result, HttpContext http) => result switch
    {
        IResult minimal => minimal.ExecuteAsync(http),
        IActionResult action => action.ExecuteResultAsync(new ActionContext(http, new(), new())),
        IConvertToActionResult either => RespondAsync(either.Convert(), http),
        _ => http.Response.WriteAsJsonAsync(result, http.RequestAborted),
    };

    /// <summary>Checks that the receipt has the bytes that the last release writes and reads, and that a repeat reads them.</summary>
    private async Task AssertPassesAsync<T>(T result)
    {
        string key = Guid.NewGuid().ToString();
        foreach (HttpContext http in (HttpContext[])[Request(), Request()])
        {
            http.Request.Headers["Idempotency-Key"] = key;
            T returned = await AddInTransactionAsync(http, _ => result);
            Assert.Equal(JsonSerializer.Serialize(result, JsonSerializerOptions.Web), JsonSerializer.Serialize(returned, JsonSerializerOptions.Web));
        }

        var earlier = new ArrayBufferWriter<byte>();
        new JsonCommandCodec<T>(PayloadOptions.ForEntities.Lenient).Encode(result, earlier);
        EncodedResult stored = await Entities.TransactAsync<EncodedResult>(
            key, new Posted<string>(" ", ""), _ => throw new InvalidOperationException("It is no repeat."), CancellationToken.None);
        Assert.Equal(Encoding.UTF8.GetString(earlier.WrittenSpan), stored.Bytes.ToStringUtf8());
    }

    private async Task AssertRepeatsAsync<T>(string expected, Func<long, T> respond)
    {
        foreach (HttpContext http in (HttpContext[])[Request(), Request()])
        {
            http.Request.Headers["Idempotency-Key"] = _id + expected;
            await RespondAsync(await AddInTransactionAsync(http, respond), http);
            await http.Response.CompleteAsync();
            Assert.Equal(expected, $"{http.Response.StatusCode} {http.Response.Headers.Location} {BodyOf(http)}");
        }
    }

    private Task<T> AddInTransactionAsync<T>(HttpContext http, Func<long, T> respond) => Entities.TransactAsync(
        http, "", async transaction => respond(await transaction.Get<Wallet>(_id).AskAsync(new Add(1), cancellation: http.RequestAborted)));

    private static ClaimsIdentity IdentityOf(string claims)
    {
        IEnumerable<Claim> parsed = claims.Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Select(claim => claim.Split('='))
            .Select(parts => new Claim(parts[0], parts[1], valueType: null, parts.ElementAtOrDefault(2)));
        return new ClaimsIdentity(parsed, claims.Length == 0 ? null : "Bearer");
    }

    /// <param name="claims">Each is TYPE=VALUE or TYPE=VALUE=ISSUER, and a bar begins another identity. Empty for an anonymous caller.</param>
    private DefaultHttpContext Request(string claims = "", bool hasKey = true, IServiceProvider? services = null)
    {
        var http = new DefaultHttpContext { RequestServices = services ?? Services, Response = { Body = new MemoryStream() } };
        http.User = new ClaimsPrincipal(claims.Split('|').Select(IdentityOf));
        http.Request.Headers["Idempotency-Key"] = hasKey ? _id : null;
        return http;
    }

    public sealed record Posted<T>(string Target, T? Request);

    public sealed record View(long Cents, object? More)
    {
        [JsonIgnore]
        public long Rate { get; set; }

        public long Fee => Rate * 2;
    }

    public sealed class OneNode : IAsyncLifetime
    {
        internal HostCluster Cluster { get; } = EntityCluster.New(Host.Standalone, nodes: 1);

        public Task InitializeAsync() => Cluster.StartAsync();

        public async Task DisposeAsync() => await Cluster.DisposeAsync();
    }
}
