using System.Buffers.Text;
using System.Net;
using System.Text;
using ActorPhysics.Client.Streams;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Calls;
using Google.Protobuf;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Hosts.Tests.Entities.Tenants;

#pragma warning disable MA0040 // The only tokens at hand are those of the web service's lifetime.

[Collection(nameof(Books))]
public sealed class ReadFilterTests(Books books)
{
    // The test's group, and the start of its tenants' names.
    private readonly string _group = $"{Guid.NewGuid():N}";

    private string Tenant => $"{_group}-b";

    private string[] OwnIds => [.. Enumerable.Range(1, 5).Select(number => $"{Tenant}:{number}")];

    private string ForeignId => $"{_group}-a:1";

    [Theory]
    [MemberData(nameof(Books.Places), MemberType = typeof(Books))]
    public async Task A_read_of_another_tenants_entity_is_refused_whether_or_not_it_exists(string place)
    {
        EntityStates<LedgerState> states = await FillAsync(place);
        EntityEvents<Booked> events = books[place].Events<Booked>("ledger");
        using IDisposable tenant = RequestValues.Set("tenant", Tenant);

        foreach (string id in (string[])[ForeignId, "nobody:1"])
        {
            await Assert.ThrowsAsync<RefusedException>(() => states.GetAsync(id));
            await Assert.ThrowsAsync<RefusedException>(() => states.WaitUntilAsync(id, _ => true));
            await Assert.ThrowsAsync<RefusedException>(async () => await events.HistoryAsync(id).CountAsync());
        }

        Assert.Equal(2, (await states.GetAsync(OwnIds[1]))!.Cents);
        Assert.Equal(1, await events.HistoryAsync(OwnIds[1]).CountAsync());
        Assert.NotNull(await books[place].WithoutReadFilters().States<LedgerState>("ledger").GetAsync(ForeignId));
    }

    [Theory]
    [MemberData(nameof(Books.Places), MemberType = typeof(Books))]
    public async Task Pages_counts_and_tokens_show_nothing_of_other_tenants(string place)
    {
        EntityStates<LedgerState> states = await FillAsync(place);
        EntityQuery<LedgerState> query = states.Where(ledger => ledger.Group == _group);
        using IDisposable tenant = RequestValues.Set("tenant", Tenant);

        foreach (int limit in (int[])[1, 2, 5, 100])
        {
            Assert.Equal(OwnIds, await ReadPagesAsync(page => states.ListAsync(_group, page, limit)));
            Assert.Equal(OwnIds, await ReadPagesAsync(page => states.FindAsync(ledger => ledger.Group, _group, page, limit)));
            Assert.Equal(OwnIds, await ReadPagesAsync(page => query.OrderBy(ledger => ledger.Cents).ReadAsync(page, limit)));
        }

        Assert.Equal(5, await query.CountAsync());
    }

    [Fact]
    public async Task A_stream_keeps_the_request_values_under_which_it_was_opened()
    {
        EntityStates<LedgerState> states = await FillAsync("akka");
        IAsyncEnumerable<string> changed, recorded, queried;
        using (RequestValues.Set("tenant", Tenant))
        {
            changed = states.WatchAllAsync(_group).Select(change => change.Id);
            queried = states.Where(ledger => ledger.Group == _group).ReadAllAsync().Select(item => item.Key);
            recorded = books["akka"].Events<Booked>("ledger").FollowAsync().Select(happened => happened.Id);
        }

        using IDisposable other = RequestValues.Set("tenant", $"{_group}-a");
        Assert.Equal(OwnIds, await changed.Take(5).Order(StringComparer.Ordinal).ToArrayAsync());
        Assert.Equal(OwnIds, await queried.ToArrayAsync());
        Assert.Equal(OwnIds, await recorded.Take(5).Order(StringComparer.Ordinal).ToArrayAsync());
    }

    [Fact]
    public async Task The_tokens_of_watches_and_events_name_only_entities_that_the_caller_may_read()
    {
        EntityStates<LedgerState> states = await FillAsync("standalone");
        using IDisposable tenant = RequestValues.Set("tenant", Tenant);
        await using var watch = states.WatchAllAsync(_group).GetAsyncEnumerator();
        List<string> tokens = [];
        while (tokens.Count < 15 && await watch.MoveNextAsync())
        {
            tokens.Add(watch.Current.Token);
            if (tokens.Count % 5 == 0)
            {
                await FillAsync("standalone");
            }
        }

        IAsyncEnumerable<EntityEvent<Booked>> events = books["standalone"].Events<Booked>("ledger").FollowAsync();
        tokens.AddRange(await events.Where(each => OwnIds.Contains(each.Id)).Take(15).Select(each => each.Token).ToArrayAsync());

        IEnumerable<string> hidden = from name in "ac" from number in Enumerable.Range(1, 5) select $"ledger/{_group}-{name}:{number}";
        Assert.Empty(tokens.SelectMany(SubjectsIn).Intersect(hidden.Select(key => EntityFeedCheck.SubjectOf(ByteString.CopyFromUtf8(key)))));
        Assert.All(tokens, token => Assert.NotEmpty(SubjectsIn(token)));
    }

    [Fact]
    public async Task Server_sent_events_are_refused_before_the_stream_begins()
    {
        EntityStates<LedgerState> states = books["standalone"].States<LedgerState>();
        await using WebApplication web = await LoopbackService.StartAsync(app => app.MapGet("/{tenant}", (string tenant) =>
        {
            using IDisposable value = RequestValues.Set("tenant", tenant);
            return states.WatchAsEvents("acme:1");
        }));
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri(web.Urls.Single()) };

        using HttpResponseMessage own = await http.GetAsync("acme", HttpCompletionOption.ResponseHeadersRead);
        using HttpResponseMessage foreign = await http.GetAsync("bolt", HttpCompletionOption.ResponseHeadersRead);

        Assert.Equal((HttpStatusCode.OK, HttpStatusCode.Conflict), (own.StatusCode, foreign.StatusCode));
    }

    [Fact]
    public async Task A_filter_can_read_entities_and_end_a_running_watch()
    {
        await FillAsync("standalone");
        await using ServiceProvider services = new ServiceCollection()
            .AddSingleton(provider => EntityClient.Remote(books["front end"].Caller.Client, provider).WithTimeout(books["front end"].Timeout))
            .AddScoped<IEntityReadFilter, SmallSumsOnly>()
            .BuildServiceProvider(validateScopes: true);
        await using var watch = services.GetRequiredService<EntityClient>().States<LedgerState>("ledger").WatchAsync(OwnIds[0]).GetAsyncEnumerator();
        Assert.True(await watch.MoveNextAsync());

        await Books.AsAsync($"tenant={Tenant}", () => books["standalone"].Get<Ledger>(OwnIds[0]).AskAsync(new Book(100)));

        await Assert.ThrowsAsync<RefusedException>(async () => await watch.MoveNextAsync());
    }

    /// <summary>An event's token begins with an offset. A watch's has the history as its second part.</summary>
    private static HashSet<ByteString> SubjectsIn(string token)
    {
        string[] parts = token.Split('~');
        FeedHistory? history = FeedHistory.TryParse(parts[1], out FeedHistory? ofWatch) ? ofWatch : FeedOffset.Parse(parts[0]).History;
        return [.. history.Anchors.Select(anchor => anchor.Subject)];
    }

    private async Task<EntityStates<LedgerState>> FillAsync(string place)
    {
        await Task.WhenAll(
            from tenant in (string[])[$"{_group}-a", Tenant, $"{_group}-c"]
            from number in Enumerable.Range(1, 5)
            select Books.AsAsync($"tenant={tenant}", () => books[place].Get("ledger", $"{tenant}:{number}").AskAsync(new Book(number, _group))));
        return books[place].States<LedgerState>("ledger");
    }

    private async Task<List<string>> ReadPagesAsync(Func<string?, Task<EntityPage<LedgerState>>> read)
    {
        EntityPage<LedgerState> page = await read(null);
        List<string> ids = [.. page.Items.Keys];
        while (page.Next is { } token)
        {
            Assert.Contains($"{Tenant}:", Encoding.Latin1.GetString(Base64Url.DecodeFromChars(token)), StringComparison.Ordinal);
            page = await read(token);
            ids.AddRange(page.Items.Keys);
        }

        return ids;
    }

    private sealed class SmallSumsOnly(EntityClient entities) : IEntityReadFilter
    {
        public async ValueTask<bool> AllowsAsync(EntityRead read, CancellationToken cancellation) =>
            await entities.States<LedgerState>(read.Type).GetAsync(read.Id, cancellation) is { Cents: < 100 };
    }
}
