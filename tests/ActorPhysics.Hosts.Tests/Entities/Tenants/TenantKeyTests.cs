using System.Security.Claims;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Hosts.Tests.Entities.Tenants;

[Collection(nameof(Books))]
public sealed class TenantKeyTests(Books books)
{
    private const string KeyReused = nameof(EntityFailure.KeyReused);

    // The test's key, and the end of its ids.
    private readonly string _key = $"{Guid.NewGuid():N}";
    private EntityClient _entities = books["standalone"];

    private ByteString ReceiptsOfKey => ByteString.CopyFromUtf8($"$transaction/k{_key}");

    [Theory]
    [MemberData(nameof(Books.Places), MemberType = typeof(Books))]
    public async Task Tenants_who_race_for_one_key_each_run_their_transaction_once(string place)
    {
        _entities = books[place];
        string[] tenants = ["acme", "bolt", "cora", "acme", "bolt", "cora"];

        string[] results = await Task.WhenAll(tenants.Select((tenant, i) => TransactAsync($"tenant={tenant} trace={i}", tenant)));

        Assert.Equal(tenants.Select(tenant => $"{tenant} has 5"), results);
        Assert.Equal("dyna has 7", await TransactAsync("tenant=dyna", "dyna", cents: 7));
        Assert.Equal(KeyReused, await TransactAsync("tenant=bolt", "bolt", cents: 7));
        Assert.Equal(KeyReused, await TransactAsync("", "acme"));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("ann")]
    public async Task One_http_caller_has_other_keys_in_each_tenant(string? user)
    {
        foreach (string tenant in (string[])["acme", "bolt", "acme", "bolt"])
        {
            var http = new DefaultHttpContext { User = new ClaimsPrincipal(user is null ? [] : [new ClaimsIdentity([new("sub", user)], "test")]) };
            http.Request.Headers["Idempotency-Key"] = _key;

            string result = await TryAsync($"tenant={tenant}", () => _entities.TransactAsync(http, new Book(5), each => BookAsync(each, tenant)));

            Assert.Equal($"{tenant} has 5", result);
        }
    }

    [Fact]
    public async Task A_tenant_under_another_name_is_refused_and_never_gets_anothers_result()
    {
        Assert.Equal("acme has 5", await TransactAsync("shop=acme trace=1", "acme"));

        Assert.Equal(KeyReused, await TransactAsync("shop=bolt trace=1", "bolt"));
        Assert.Equal("acme has 5", await TransactAsync("shop=acme trace=2", "acme"));
        Assert.Equal(KeyReused, await TransactAsync("tenant=acme", "acme"));
    }

    [Fact]
    public async Task A_declared_tenant_has_its_own_keys_whatever_its_name_and_its_ids()
    {
        Connect(services => services.UseTenantValue("shop", separator: null));

        Assert.Equal("all has 5", await TransactAsync("shop=acme", "all"));
        Assert.Equal("all has 10", await TransactAsync("shop=bolt", "all"));
        Assert.Equal("all has 5", await TransactAsync("shop=acme tenant=other", "all"));
    }

    [Theory]
    [InlineData("shop", KeyReused)]
    [InlineData("tenant", "acme has 5")]
    public async Task A_repeat_across_the_declaration_of_the_tenant_does_not_run_again(string name, string expected)
    {
        await TransactAsync($"{name}=acme", "acme");
        Connect(services => services.UseTenantValue(name, separator: null));

        Assert.Equal(expected, await TransactAsync($"{name}=acme", "acme"));
    }

    [Fact]
    public async Task An_application_that_declares_no_tenant_has_none_guessed()
    {
        Connect(services => services.UseTenantValue(name: null));

        Assert.Equal("all has 5", await TransactAsync("region=all", "all"));
        Assert.Equal("all has 5", await TransactAsync("region=north", "all"));
    }

    [Fact]
    public Task A_calls_mark_has_a_field_of_its_own_once_the_shard_knows_it() => HostCluster.UntilAsync(async () =>
    {
        EntityRef ledger = _entities.Get("ledger", $"acme:{Guid.NewGuid()}");
        await TryAsync("tenant=acme", () => ledger.AskAsync(new Book(5), _key));
        var stored = await _entities.Caller.ReadReceiptAsync(
            ByteString.CopyFromUtf8(ledger.ToString()), ByteString.CopyFromUtf8($"k{_key}"), _entities.Timeout, CancellationToken.None);
        var commit = new EntityRequest { Commit = new Commit { Outcomes = { new Outcome { Reply = stored!.Reply } } } };
        return stored.Reply is { Reason: "", Caller.Tenant: not "" } && EntityRequests.VersionOf(commit) == EntityVersions.Release06;
    });

    [Fact]
    public async Task A_transaction_that_release_0_4_0_has_recorded_does_not_run_again()
    {
        Origin origin = new RequestFingerprint(_key, nameof(Book), new Book(5)).NewOrigin();
        var recorded = new Outcome { Origin = origin, Reply = new CallReply { Json = ByteString.CopyFromUtf8("\"first\"") } };
        var commit = new EntityRequest { Key = ReceiptsOfKey, Commit = new Commit { Outcomes = { recorded } } };
        await _entities.Caller.AskShardAsync(commit, _entities.Timeout, CancellationToken.None);

        var logged = new TaskCompletionSource<string>();
        Connect(services => services.AddSingleton<ILoggerFactory>(_ => new AsyncHandlerTests.Log(logged)));
        Assert.Equal("first", await TransactAsync("tenant=acme", "acme"));
        Assert.True(logged.Task.IsCompleted);

        // It may be another tenant's.
        Connect(services => services.UseTenantValue("tenant", separator: null));
        Assert.Equal(KeyReused, await TransactAsync("tenant=acme", "acme"));
        Assert.Equal("first", await TransactAsync("", "acme"));
    }

    [Theory]
    [InlineData(10, 12)]
    [InlineData(250_000, 0)]
    public async Task Release_0_4_0_finds_the_receipt_of_a_tenants_transaction(int length, int copiedBytes)
    {
        Task<string> RunAsync(char letter) =>
            TryAsync("tenant=acme", () => _entities.TransactAsync(_key, "request", _ => Task.FromResult(new string(letter, length))));

        Assert.Equal(await RunAsync('a'), await RunAsync('b'));

        var shared =
            await _entities.Caller.ReadReceiptAsync(ReceiptsOfKey, ByteString.CopyFromUtf8($"k{_key}"), _entities.Timeout, CancellationToken.None);
        Assert.Equal((ReplyKind.Done, copiedBytes, copiedBytes == 0), (shared!.Reply.Kind, shared.Reply.Json.Length, shared.Reply.IsErased));
    }

    [Theory]
    [MemberData(nameof(Books.Places), MemberType = typeof(Books))]
    public async Task A_filters_refusal_uses_up_no_key(string place)
    {
        _entities = books[place];

        Assert.Equal("not yours", await AskAsync("tenant=bolt", "acme"));
        Assert.Equal("acme has 5", await AskAsync("tenant=acme", "acme"));

        Assert.Equal("not yours", await TransactAsync("tenant=acme user=eve", "acme"));
        Assert.Equal("not yours", await TryAsync("tenant=acme user=eve", TakeRefusalInBodyAsync));
        Assert.Equal("acme has 10", await TransactAsync("tenant=acme user=ann", "acme"));

        Task<string> TakeRefusalInBodyAsync() => _entities.TransactAsync(
            _key, new Book(5), async each => (await each.Get("ledger", $"acme:{_key}").AskOrRefusalAsync(new Book(5))).Refusal!.Message);
    }

    [Fact]
    public async Task A_filters_refusal_binds_the_other_copies_of_the_same_call()
    {
        Origin origin = new RequestFingerprint(_key, nameof(Book), new Book(5)).NewOrigin();
        var message = new Message { Name = nameof(Book), Json = ByteString.CopyFromUtf8("""{"cents":5}""") };
        var call = new EntityCall { Key = ByteString.CopyFromUtf8($"ledger/acme:{_key}"), Origin = origin, Message = message, MustRecord = true };
        Assert.Equal("not yours", (await _entities.Caller.CallAsync(call, _entities.Timeout, CancellationToken.None)).Reason);

        message.Context = new MessageContext { Values = { new ContextValue { Name = "tenant", Value = "acme" } } };
        CallReply late = CallReply.Parser.ParseFrom((await _entities.Caller.SendAsync(call, _entities.Timeout, CancellationToken.None)).Result.Span);

        Assert.Equal((ReplyKind.Refused, "not yours"), (late.Kind, late.Reason));
        Assert.Equal("acme has 5", await AskAsync("tenant=acme", "acme"));
    }

    [Fact]
    public async Task A_handlers_exception_that_a_filter_turns_into_a_refusal_keeps_the_key()
    {
        Assert.Equal("overdrawn", await AskAsync("tenant=acme", "acme", cents: -1));
        await TransactAsync("tenant=acme", "acme");

        Assert.Equal("overdrawn", await AskAsync("tenant=acme", "acme", cents: -1));
    }

    [Theory]
    [MemberData(nameof(Books.Places), MemberType = typeof(Books))]
    public async Task A_stored_reply_goes_only_to_a_caller_whom_the_filters_admit(string place)
    {
        _entities = books[place];
        await AskAsync("shop=acme trace=1", "acme");

        Assert.Equal(KeyReused, await AskAsync("shop=bolt trace=1", "acme"));
        Assert.Equal(KeyReused, await AskAsync("", "acme"));
        Assert.Equal("acme has 5", await AskAsync("shop=acme trace=2", "acme"));
    }

    [Fact]
    public async Task An_entity_that_tenants_share_does_not_give_one_the_reply_of_another()
    {
        await AskAsync("tenant=acme", "all");

        Assert.Equal(KeyReused, await AskAsync("tenant=bolt", "all"));
    }

    private static async Task<string> TryAsync(string values, Func<Task<string>> call)
    {
        try
        {
            return await Books.AsAsync(values, call);
        }
        catch (RefusedException refusal)
        {
            return refusal.Message;
        }
        catch (EntityException failure)
        {
            return $"{failure.Failure}";
        }
    }

    private void Connect(Func<IServiceCollection, IServiceCollection> add) =>
        _entities = EntityClient.Remote(_entities.Caller.Client, add(new ServiceCollection()).BuildServiceProvider()).WithTimeout(_entities.Timeout);

    private Task<string> BookAsync(EntityTransaction transaction, string owner, long cents = 5) =>
        transaction.Get("ledger", $"{owner}:{_key}").AskAsync(new Book(cents));

    private Task<string> TransactAsync(string values, string owner, long cents = 5) =>
        TryAsync(values, () => _entities.TransactAsync(_key, new Book(cents), transaction => BookAsync(transaction, owner, cents)));

    private Task<string> AskAsync(string values, string owner, long cents = 5) =>
        TryAsync(values, () => _entities.Get("ledger", $"{owner}:{_key}").AskAsync(new Book(cents), _key));
}
