using ActorPhysics.Akka;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Client;
using ActorPhysics.Client.Outbox;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Cluster.Sharding;
using static ActorPhysics.Hosts.Tests.Entities.EntityCluster;

namespace ActorPhysics.Hosts.Tests.Entities;

[Collection(nameof(SharedClusters))]
public sealed class EntityTests(SharedClusters clusters)
{
    [Theory]
    [BothHosts]
    [InlineData(Host.AkkaSql)]
    public async Task Calls_from_nodes_and_clients_take_effect_once_each(Host host)
    {
        HostCluster cluster = await clusters.OfAsync(host);
        EntityClient[] callers = [cluster.EntitiesOf(1), cluster.EntitiesOf(2), new(await cluster.ConnectAsync(), machines => machines.AddEntity<Wallet>("wallet"))];

        long[] sums = await Task.WhenAll(Enumerable.Range(0, 600).Select(i => callers[i % 3].Get<Wallet>("hot").AskAsync(new Add(1))));
        Guid drawn = await callers[0].Get<Wallet>("hot").AskAsync(new Draw());

        Assert.Equal(Enumerable.Range(1, 600).Select(i => (long)i), sums.Order());
        Assert.Equal([drawn.ToString()], (await callers[2].States<WalletState>().GetAsync("hot"))!.Notes);
    }

    [Theory]
    [BothHosts]
    public async Task A_failure_reaches_its_caller_and_changes_nothing(Host host)
    {
        EntityClient entities = await clusters.EntitiesAsync(host);
        EntityRef wallet = entities.Get<Wallet>("failing");

        Assert.Equal("not enough money", (await Assert.ThrowsAsync<RefusedException>(() => wallet.AskAsync(new Add(-1)))).Message);
        Assert.Equal("IOException: bug", await FailsAsync(EntityFailure.HandlerFailed, () => wallet.AskAsync(Wallet.Hook(() => throw new IOException("bug")))));
        Assert.Contains("Use this.Get or Send", await FailsAsync(
            EntityFailure.HandlerFailed,
            () => wallet.AskAsync(Wallet.Hook(() => wallet.AskAsync(new Add(1)).GetAwaiter().GetResult()))));
        Assert.Contains("The state", await FailsAsync(EntityFailure.TooLarge, () => wallet.AskAsync(new Fill(300_000, 0))));
        Assert.Contains("The reply", await FailsAsync(EntityFailure.TooLarge, () => wallet.AskAsync(new Fill(0, 300_000))));
        Assert.Contains("The request", await FailsAsync(EntityFailure.TooLarge, () => wallet.AskAsync(new Note(new string('n', 300_000)))));
        Assert.Contains("Parent", await FailsAsync(EntityFailure.NotStorable, () => wallet.AskAsync(new Tangle())));
        Assert.Contains("Receipt", await FailsAsync(EntityFailure.UnknownRequest, () => wallet.AskAsync(new Receipt(""))));
        Assert.All(["", new string('é', 257), "a\0b", "\ud800"], id => Assert.Equal(EntityFailure.InvalidRequest, Assert.Throws<EntityException>(() => entities.Get<Wallet>(id)).Failure));
        var stranger = new EntityClient(await (await clusters.OfAsync(host)).ConnectAsync(), machines => machines.AddEntity<Wallet>("purse"));
        Assert.Contains("Registered are: wallet", await FailsAsync(EntityFailure.UnknownRequest, () => stranger.Get<Wallet>("a").AskAsync(new Add(1))));

        Assert.Equal(0, await wallet.AskAsync(new Add(0)));
        Assert.Null(await entities.States<WalletState>().GetAsync("failing"));
    }

    [Theory]
    [BothHosts]
    public async Task A_repeat_under_an_idempotency_key_gets_the_first_reply(Host host)
    {
        EntityRef wallet = (await clusters.EntitiesAsync(host)).Get<Wallet>("keyed");
        await Assert.ThrowsAsync<RefusedException>(() => wallet.AskAsync(new Add(-1), "debit"));

        Assert.All(await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => wallet.AskAsync(new Add(5), "credit"))), sum => Assert.Equal(5, sum));
        await Assert.ThrowsAsync<RefusedException>(() => wallet.AskAsync(new Add(-1), "debit"));
        await FailsAsync(EntityFailure.KeyReused, () => wallet.AskAsync(new Add(6), "credit"));

        Run buggy = Wallet.Hook(() => throw new IOException());
        await FailsAsync(EntityFailure.HandlerFailed, () => wallet.AskAsync(buggy, "fixed"));
        Wallet.Hooks.TryRemove(buggy.Hook, out _);
        await wallet.AskAsync(buggy, "fixed");

        await wallet.AskAsync(new Close());
        Assert.Equal(5, await wallet.AskAsync(new Add(5), "credit"));
        Assert.Equal(0, await wallet.AskAsync(new Add(0)));
    }

    [Theory]
    [BothHosts]
    public async Task Blocked_handlers_hold_up_no_other_entity(Host host)
    {
        EntityClient entities = await clusters.EntitiesAsync(host);
        using var gate = new ManualResetEventSlim();
        int entered = 0;
        Run block = Wallet.Hook(() =>
        {
            Assert.False(Thread.CurrentThread.IsThreadPoolThread);
            Interlocked.Increment(ref entered);
            gate.Wait();
        });
        Task blocked = Task.WhenAll(Enumerable.Range(0, 100).Select(i => entities.Get<Wallet>($"blocked{i}").AskAsync(block)));
        await HostCluster.UntilAsync(() => Task.FromResult(entered >= 100));

        Assert.Equal(1, await entities.Get<Wallet>("free").AskAsync(new Add(1)));

        Assert.False(blocked.IsCompleted);
        gate.Set();
        await blocked;
        Wallet.Hooks.TryRemove(block.Hook, out _);
    }

    [Theory]
    [BothHosts]
    public async Task Timers_fire_once_and_never_early_unless_they_are_cancelled(Host host)
    {
        EntityClient entities = await clusters.EntitiesAsync(host);
        await entities.TransactAsync(async transaction =>
        {
            EntityRef wallet = transaction.Get<Wallet>("timed");
            object[] requests = [new Remind("cancelled", 0), new Remind("once", 0), new Remind("once", 200), new Remind("tick", 0, PeriodMs: 100), new Forget("cancelled")];
            await Task.WhenAll(requests.Select(request => wallet.AskAsync(request)));
        });

        Assert.Equal(["once", "tick", "tick", "tick"], (await UntilAsync(entities, "timed", state => state!.Notes.Count == 4))!.Notes.Order(StringComparer.Ordinal));

        await entities.Get<Wallet>("timed").AskAsync(new Expire(50));
        await HostCluster.UntilAsync(async () => await entities.States<WalletState>().GetAsync("timed") is null);
    }

    [Theory]
    [BothHosts]
    [InlineData(Host.AkkaSql)]
    public async Task Messages_arrive_in_order_and_other_systems_answer(Host host)
    {
        EntityClient entities = await clusters.EntitiesAsync(host);
        string[] texts = [.. Enumerable.Range(0, 20).Select(i => $"m{i}")];
        foreach (object request in new object[] { new Pass("receiver", texts[..10]), new Pass("receiver", texts[10..]), new Pay("good"), new Pay("stolen"), new Pay("silent") })
        {
            await entities.Get<Wallet>("sender").AskAsync(request);
        }

        Assert.Equal(texts, (await UntilAsync(entities, "receiver", state => state!.Notes.Count == 20))!.Notes);
        Assert.Equal(["good|ok||False", "stolen||declined|False", "silent||IOException: no route|True"], (await UntilAsync(entities, "sender", state => state!.Notes.Count == 3))!.Notes);
        await entities.Get<Wallet>("puzzled").AskAsync(new Pay("good", "garbled"));
        Assert.Matches("no JSON of Receipt.*True$", (await UntilAsync(entities, "puzzled", _ => true))!.Notes.Single());
    }

    [Theory]
    [BothHosts]
    public async Task A_timer_or_message_that_keeps_failing_is_a_dead_letter_until_it_is_requeued(Host host)
    {
        HostCluster cluster = await clusters.OfAsync(host);
        (EntityClient entities, ActorPhysicsClient client) = (cluster.EntitiesOf(1), await cluster.ConnectAsync());
        string bug = Wallet.Hook(() => throw new IOException("bug")).Hook;
        await entities.Get<Wallet>("dead").AskAsync(new Remind(bug, 0));
        await entities.Get<Wallet>("dead").AskAsync(new Pass("dead", [bug]));

        await HostCluster.UntilAsync(async () => (await OutboxClient.ReadAllAsync(client, 10)).Values.Sum(page => page.DeadCount) == 2);
        var (group, letters) = (await OutboxClient.ReadAllAsync(client, 10)).Single(each => each.Value.DeadCount > 0);
        Assert.Equal(["wallet/dead Note: IOException: bug", "wallet/dead Ring: IOException: bug"], letters.Dead.Select(each => each.Reason).Order(StringComparer.Ordinal));
        Assert.Contains("1 timers, 1 overdue", await cluster.SucceedsAsync("entities", "list"));

        Wallet.Hooks.TryRemove(bug, out _);
        await new OutboxClient(client, group).RequeueAsync([.. letters.Dead.Select(each => each.Effect.Id)]);
        Assert.Equal([bug, bug], (await UntilAsync(entities, "dead", state => state!.Notes.Count == 2))!.Notes);
    }

    [Theory]
    [BothHosts]
    [InlineData(Host.AkkaSql)]
    public async Task Contending_transactions_keep_the_total_at_every_moment(Host host)
    {
        EntityClient entities = await clusters.EntitiesAsync(host);
        await Task.WhenAll(Enumerable.Range(0, 6).Select(i => entities.Get<Wallet>($"bank/{i}").AskAsync(new Add(100))));
        Task transfers = Task.WhenAll(Enumerable.Range(0, 36).Select(i => entities.TransactAsync(async transaction =>
        {
            long left = await transaction.Get<Wallet>($"bank/{i % 6}").AskAsync(new Add(-(i % 6)));
            Assert.Equal(left, await transaction.Get<Wallet>($"bank/{i % 6}").AskAsync(new Add(0)));
            await transaction.Get<Wallet>($"bank/{i / 6}").AskAsync(new Add(i % 6));
        })));

        do
        {
            Assert.Equal(600, (await entities.States<WalletState>().ListAsync("bank/", asOfOneMoment: true)).Items.Values.Sum(state => state.Cents));
        }
        while (!transfers.IsCompleted);

        await transfers;
        Assert.Equal([115, 109, 103, 97, 91, 85], (await entities.States<WalletState>().ListAsync("bank/")).Items.Values.Select(state => state.Cents));
    }

    [Theory]
    [BothHosts]
    public async Task A_transaction_is_undone_by_a_refusal_and_not_repeated_under_its_key(Host host)
    {
        EntityClient entities = await clusters.EntitiesAsync(host);
        Task<long> MoveAsync(string key, long cents) => entities.TransactAsync(key, new { cents }, async transaction =>
        {
            await transaction.Get<Wallet>("payee").AskAsync(new Add(cents));
            return await transaction.Get<Wallet>("payer").AskAsync(new Add(-cents));
        });

        await Assert.ThrowsAsync<RefusedException>(() => MoveAsync("first", 7));
        await entities.Get<Wallet>("payer").AskAsync(new Add(10));
        await Assert.ThrowsAsync<RefusedException>(() => MoveAsync("first", 7));
        Assert.All(await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => MoveAsync("second", 7))), left => Assert.Equal(3, left));
        await FailsAsync(EntityFailure.KeyReused, () => MoveAsync("second", 1));
        await Assert.ThrowsAsync<InvalidOperationException>(() => entities.TransactAsync(_ => entities.Get<Wallet>("payee").AskAsync(new Add(1))));

        Assert.Equal(7, await entities.Get<Wallet>("payee").AskAsync(new Add(0)));
    }

    [Theory]
    [BothHosts]
    public async Task A_hot_entity_does_not_starve_a_transaction(Host host)
    {
        EntityClient entities = await clusters.EntitiesAsync(host);
        var done = new TaskCompletionSource();
        Task<int[]> load = Task.WhenAll(Enumerable.Range(0, 8).Select(async _ =>
        {
            int added = 0;
            for (; !done.Task.IsCompleted; added++)
            {
                await entities.Get<Wallet>("busy").AskAsync(new Add(1));
            }

            return added;
        }));

        await entities.TransactAsync(async transaction =>
        {
            foreach (string id in Enumerable.Range(0, 30).Select(i => $"calm{i}").Prepend("busy"))
            {
                await transaction.Get<Wallet>(id).AskAsync(new Add(1_000_000));
            }
        });

        done.SetResult();
        Assert.Equal(1_000_000 + (await load).Sum(), await entities.Get<Wallet>("busy").AskAsync(new Add(0)));
    }

    [Theory]
    [BothHosts]
    public async Task Transactions_that_never_pause_do_not_starve_a_list(Host host)
    {
        EntityClient entities = await clusters.EntitiesAsync(host);
        var done = new TaskCompletionSource();
        int committed = 0;
        Task load = Task.WhenAll(Enumerable.Range(0, 64).Select(async client =>
        {
            for (; !done.Task.IsCompleted; Interlocked.Increment(ref committed))
            {
                await entities.TransactAsync(transaction => Task.WhenAll(Enumerable.Range(0, 4).Select(i => transaction.Get<Wallet>($"steady/{client}/{i}").AskAsync(new Add(1)))));
            }
        }));

        while (Volatile.Read(ref committed) is var acknowledged and < 400 && !load.IsCompleted)
        {
            Assert.InRange((await entities.States<WalletState>().ListAsync("steady/", limit: 1000)).Items.Values.Sum(state => state.Cents), 4 * acknowledged, long.MaxValue);
        }

        done.SetResult();
        await load;
    }

    [Theory]
    [BothHosts]
    [InlineData(Host.AkkaSql)]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task A_burst_of_large_requests_and_replies_is_served(Host host)
    {
        EntityClient entities = await clusters.EntitiesAsync(host);
        string text = new('x', 250_000);

        await Task.WhenAll(Enumerable.Range(0, 100).Select(async i => Assert.Equal(text, await entities.Get<Wallet>($"large{i}").AskAsync(new Repeat(text, 1)))));
        entities = new EntityClient(await (await clusters.OfAsync(host)).ConnectAsync(), machines => machines.AddEntity<Wallet>("wallet"));
        await Task.WhenAll(Enumerable.Range(0, 400).Select(async i => Assert.Equal(text, await entities.Get<Wallet>($"large{i}").AskAsync(new Repeat("x", text.Length)))));
    }

    [Theory]
    [BothHosts]
    public async Task Entities_are_found_by_prefix_and_by_index_page_by_page(Host host)
    {
        HostCluster cluster = await clusters.OfAsync(host);
        EntityClient entities = cluster.EntitiesOf(2);
        EntityStates<WalletState> states = entities.States<WalletState>();
        await Task.WhenAll(Enumerable.Range(10, 20).Select(i => entities.Get<Wallet>($"found/{i}").AskAsync(new Own(i % 2 == 0 ? "zoë" : null, [$"t{i % 5}", "all"]))));
        await entities.Get<Wallet>("found/10").AskAsync(new Close());
        await entities.Get<Wallet>("found/12").AskAsync(new Own("other", []));
        await entities.Get<Wallet>("found/13").AskAsync(new Plan([DayOfWeek.Monday]));
        await entities.Get<Wallet>("found/15").AskAsync(new Plan([DayOfWeek.Sunday, DayOfWeek.Monday], DayOfWeek.Sunday));

        Assert.Equal("11 12 13 14 15 16 17 18 19", await AllAsync(page => states.ListAsync("found/1", page, limit: 2)));
        Assert.Equal("14 16 18 20 22 24 26 28", await AllAsync(page => states.FindAsync(state => state.Owner, "zoë", page, limit: 3)));
        Assert.Equal("17 22 27", await AllAsync(page => states.FindAsync(state => state.Tags, "t2", page, asOfOneMoment: true)));
        Assert.Equal("13", await AllAsync(page => states.FindAsync(state => state.Payday, DayOfWeek.Friday, page)));
        Assert.Equal("13 15", await AllAsync(page => states.FindAsync(state => state.OpenOn, DayOfWeek.Monday, page)));
        await Assert.ThrowsAsync<ArgumentException>(() => states.FindAsync(state => state.Cents, 1));
        await FailsAsync(EntityFailure.InvalidRequest, () => states.ListAsync(page: "nonsense"));
        if (host == Host.Standalone)
        {
            Assert.Contains("\"owner\":\"other\"", await cluster.SucceedsAsync("entities", "get", "wallet", "found/12"));
            Assert.Equal(9, (await cluster.SucceedsAsync("entities", "list", "wallet", "--prefix", "found/1", "--json")).Trim().Split('\n').Length);
            Assert.Contains("the types are: wallet", (await cluster.RunAsync("entities", "get", "walet", "a")).ToString());
        }

        static async Task<string> AllAsync(Func<string?, Task<EntityPage<WalletState>>> read, string? token = null)
        {
            EntityPage<WalletState> page = await read(token);
            return string.Join(' ', page.Items.Keys.Select(id => id[^2..]).Append(page.Next is null ? "" : await AllAsync(read, page.Next))).Trim();
        }
    }

    [Theory]
    [BothHosts]
    public async Task A_watch_shows_each_committed_change_and_ends_at_a_cliff(Host host)
    {
        EntityClient entities = await clusters.EntitiesAsync(host);
        (EntityRef wallet, EntityStates<WalletState> states) = (entities.Get<Wallet>("watched"), entities.States<WalletState>());
        await wallet.AskAsync(new Add(1));
        EntityChange<WalletState> first = await states.WatchAsync("watched").FirstAsync();

        await Task.WhenAll(wallet.AskAsync(new Add(1)), wallet.AskAsync(new Add(1)), Assert.ThrowsAsync<RefusedException>(() => wallet.AskAsync(new Add(-9))));
        await entities.TransactAsync(transaction => Task.WhenAll(new object[] { new Add(10), new Close(), new Add(23) }.Select(request => transaction.Get<Wallet>("watched").AskAsync(request))));
        await wallet.AskAsync(new Close());

        Assert.Equal(1, first.State!.Cents);
        Assert.Equal([2, 3, 23, null], await states.WatchAsync("watched", first.Token).Take(4).Select(change => change.State?.Cents).ToListAsync());

        // The feed keeps only what differs between two states, so each of these is new throughout.
        await Task.WhenAll(Enumerable.Range(0, 40).Select(seed => wallet.AskAsync(new Scramble(250_000, seed))));
        await FailsAsync(EntityFailure.Cliff, async () => await states.WatchAsync("watched", first.Token).FirstAsync());
    }

    [Fact]
    public async Task Actors_reach_entities_through_Cluster_Sharding()
    {
        HostCluster cluster = await clusters.OfAsync(Host.Akka);
        IActorRef[] regions = await Task.WhenAll(Enumerable.Range(1, 3).Select(cluster.SystemOf).Select(system => ClusterSharding.Get(system)
            .StartAsync("wallet", system.GetActorPhysics().EntityProps<Wallet>, ClusterShardingSettings.Create(system), HashCodeMessageExtractor.Create(10, _ => null))));
        string[] texts = [.. Enumerable.Range(0, 20).Select(i => $"m{i}")];

        foreach (IActorRef region in regions)
        {
            Task<long> AskAsync(object request) => region.Ask<long>(new ShardingEnvelope("sharded", request), TimeSpan.FromMinutes(1));
            Assert.Equal(5, await AskAsync(new IdempotentRequest("once", new Add(5))));
            Assert.Equal("not enough money", (await Assert.ThrowsAsync<RefusedException>(() => AskAsync(new Add(-9)))).Message);
            await FailsAsync(EntityFailure.KeyReused, () => AskAsync(new IdempotentRequest("once", new Add(6))));
        }

        Array.ForEach(texts, text => regions[0].Tell(new ShardingEnvelope("sharded", new Note(text))));
        Assert.Equal(texts, (await UntilAsync(cluster.EntitiesOf(1), "sharded", state => state!.Notes.Count == 20))!.Notes);
    }
}
