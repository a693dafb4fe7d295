using ActorPhysics.Client.Control;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Entities.Partitions;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class PartitionTests
{
    private const string Settings = "group-defaults.members = [1], config.auto-split = off";

    private static readonly string[] Stores = [.. Enumerable.Range(0, 12).Select(store => $"s{store}")];

    [Theory]
    [BothHosts]
    public async Task Partitions_stay_whole_through_splits_for_nodes_front_ends_watches_and_events(Host host)
    {
        await using HostCluster cluster = await StartAsync(host);
        EntityClient entities = Store.Injected = cluster.EntitiesOf(1);
        EntityClient frontEnd = EntityClient.Remote(await cluster.ConnectAsync());
        EntityStates<ArticleState> articles = frontEnd.States<ArticleState>(Article.Name);
        await FillAsync(entities, articles: 3);
        string token = (await articles.WatchAsync("s1:a0").FirstAsync()).Token;

        Task split = new ControlClient(await cluster.ConnectAsync()).SplitIntoAsync("entities", 7);
        await Task.WhenAll(Stores.Select(store => frontEnd.Get("store", store).AskAsync(new Sell("a0"))));
        await split;
        long[] inStock =
            await Task.WhenAll(Stores.Select(store => entities.Get<Store>(store).AskAsync(new Sell("a0"))));
        await entities.Get<Store>("s1").AskAsync(new SellLater("a1"));
        long counted = await frontEnd.TransactAsync(async transaction =>
        {
            await transaction.Get(Article.Name, "s2:new").AskAsync(new Restock(5));
            return await articles.InPartition("s2").Where(article => article.Count > 0).CountAsync();
        });

        Assert.All(inStock, count => Assert.Equal(2, count));
        Assert.Equal(3, counted);
        Assert.Equal(1, (await articles.WatchAsync("s1:a0", token).FirstAsync()).State!.Count);
        await articles.WaitUntilAsync("s1:a1", article => article.Count == 1).WaitAsync(Eventually.Patience);
        Assert.Equal(37, (await articles.ListAsync()).Items.Count);
        EntityEvents<Sold> events = entities.Events<Sold>(Article.Name);
        EntityEvent<Sold> last = await events.FollowAsync().Take(25).LastAsync();
        Assert.NotNull(await events.FollowAsync(last.Token).FirstAsync().AsTask().WaitAsync(Eventually.Patience));
        Assert.Contains("\"count\":5", await cluster.SucceedsAsync(
            "entities", "export", Article.Name, "--prefix", "s2:"), StringComparison.OrdinalIgnoreCase);
        await cluster.SucceedsAsync("entities", "get", Article.Name, "s2:new");
        Assert.Contains("front end's transaction", await EntityCluster.FailsAsync(
            EntityFailure.HandlerFailed, () =>
                frontEnd.TransactAsync(each => each.Get("store", "s3").AskAsync(new Sell("a1")))));
        Assert.Contains("this.States", await EntityCluster.FailsAsync(
            EntityFailure.HandlerFailed, () => entities.Get<Store>("s3").AskAsync(new Sell("a1", ReadsFirst: true))));
    }

    [Fact]
    public async Task A_put_back_and_a_restore_find_partitions_and_keep_their_erasures()
    {
        await using HostCluster former = await StartAsync(Host.Standalone);
        EntityClient entities = former.EntitiesOf(1);
        string PathOf(string name) => Path.Combine(former.Folder, name);
        await FillAsync(entities, articles: 2);
        await former.SucceedsAsync("backup", PathOf("first"));
        await Task.WhenAll(Stores.Select(store => entities.Get<Store>(store).AskAsync(new Sell("a0"))));
        await Task.WhenAll(Stores.Select(store => entities.Get<Article>($"{store}:a1").AskAsync(new Withdraw())));
        await former.SucceedsAsync("backup", PathOf("later"));

        string lines = await former.SucceedsAsync(
            "entities", "export", Article.Name, "--backup", PathOf("first"), "--with-erased");
        await File.WriteAllLinesAsync(PathOf("lines"), lines.Split('\n').Where(line => line.Contains(":a0")));
        await former.SucceedsAsync("entities", "import", PathOf("lines"), "--force");
        await CommandLine.RunAsync(
            "restore", PathOf("first"), "--erasures-from", PathOf("later"), "--data", PathOf("restored"));
        await using HostCluster restored =
            await StartAsync(Host.Standalone, await File.ReadAllTextAsync(PathOf("restored/restore.conf")));

        foreach ((HostCluster cluster,
            string store) in from each in new[] { former, restored } from id in Stores select (each, id))
        {
            EntityPage<ArticleState> page = await cluster.EntitiesOf(1).States<ArticleState>().InPartition(store)
                .Where(article => article.Count == 2).ReadAsync();
            Assert.Equal([$"{store}:a0"], page.Items.Keys);
        }
    }

    [Fact]
    public async Task Health_names_a_partition_that_no_split_can_make_small_enough()
    {
        await using HostCluster cluster =
            await StartAsync(Host.Standalone, "actorphysics.config.split-above-bytes = 64 KiB");
        await FillAsync(cluster.EntitiesOf(1), articles: 2);
        await cluster.EntitiesOf(1).States<ArticleState>().CreateAllAsync(
            Enumerable.Range(0, 700).Select(id => new ArticleState { Id = $"large:{id}", Text = new string('x', 200) }),
            article => article.Id);

        string health = "";
        await HostCluster.UntilAsync(
            async () => (health = (await cluster.RunAsync("health")).Output).Contains("partition"));

        Assert.Contains("'store/large'", Assert.Single(health.Split('\n'), line => line.Contains("partition")));

        // The dashboard shows this text to viewers who may not see ids.
        string forAll = (await cluster.StatusAsync(1)).Problems
            .First(problem => problem.Description.Contains("partition")).WithoutData().Description;
        Assert.StartsWith("A partition of 'store' has", forAll);
    }

    [Fact]
    public async Task A_tester_says_that_it_has_only_one_entity()
    {
        var tester = new EntityTester<Caller, StoreState>();

        Assert.Contains("only one entity",
            (await Assert.ThrowsAsync<InvalidOperationException>(() => tester.AskAsync(new Withdraw()))).Message);
    }

    private static async Task<HostCluster> StartAsync(Host host, string overrides = "")
    {
        HostCluster cluster = await new HostCluster(host, nodes: 1, Settings)
        {
            Machines = (_, machines) => Store.Register(machines),
            Overrides = _ => overrides,
        }.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        return cluster;
    }

    private static Task FillAsync(EntityClient entities, int articles) =>
        entities.States<ArticleState>().CreateAllAsync(
        from store in Stores
        from article in Enumerable.Range(0, articles)
        select new ArticleState { Id = $"{store}:a{article}", Count = 2 },
        article => article.Id);

    public sealed class Caller : Entity<StoreState>
    {
        public Task HandleAsync(Withdraw withdraw) => this.Get<Article>("s:a").AskAsync(withdraw);
    }
}
