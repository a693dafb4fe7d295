using System.Text.Json.Nodes;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Testing;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Entities.Rewinds;

/// <summary>Each test restores one backup, whose former cluster has gone on to finish all the work in it.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class RestoreTests(RestoreTests.FormerCluster former) : IClassFixture<RestoreTests.FormerCluster>
{
    private const int Pages = 1100;

    // The calls "book", "rent" and "invoice", and that of the sale.
    private const int Calls = 4;

    [Theory]
    [BothHosts]
    public async Task The_work_inside_goes_on_and_calls_and_effects_wait_for_the_operators_decision(Host host)
    {
        using var bank = new Bank();
        await using HostCluster cluster = await former.RestoreAsync(host, bank);
        var market = new Market(cluster, bank, FormerCluster.Prefix);

        JsonObject[] waiting = await market.UntilWaitingAsync(Calls + Pages);

        Assert.Equal("93 107", await market.CentsAsync("ab"));
        Assert.Equal(["thanks"], market.OrdersOf("a"));
        Assert.All(waiting, each => Assert.Equal("restore", $"{each["rewind"]}"));
        Assert.Matches(
            @"^restore: the history from 2\S+ to 2\S+ is lost\ncards: 4 waiting\n", await market.RunAsync("waiting"));
        await market.UntilHealthAsync("degraded", "is held after a restore");
        await AssertEffectsAreDecidedAsync(market);

        await cluster.KillAsync(1);
        await cluster.StartAsync(1);
        await market.AskAsync("b", new Buy("new"));
        await market.UntilWaitingAsync(Calls + 1);
        await market.RunAsync("waiting", "drop", former.Market.KeysOf("a", "book")[0]);
        await market.ReleaseAsync();

        Assert.Equal(
            ["book in doubt", "invoice done", "rent done", "thanks done"],
            (await market.ReadAsync("a"))!.Answers.Order());
        Assert.Equal(["invoice-7"], market.KeysOf("a", "invoice"));
        Assert.Equal(former.Market.KeysOf("a", "rent"), market.KeysOf("a", "rent"));
        Assert.Equal(["new"], market.OrdersOf("b"));
        Assert.Equal("Collected", (await market.UntilSoldAsync()).Step);
        await AssertErasedStaysSoAsync(market);
        await market.UntilHealthAsync("healthy");
    }

    private async Task AssertEffectsAreDecidedAsync(Market market)
    {
        JsonObject[] effects = await market.ListAsync("--destination", Bank.Printer);
        string[] keys = [.. effects.Select(each => $"{each["key"]}")];
        Assert.Equal(
            Enumerable.Range(1, Pages).Select(page => $"page {page}"), effects.Select(each => $"{each["request"]}"));
        Assert.Equal(former.Market.Bank.KeysOf(Bank.Printer, "page 1"), keys[..1]);
        CliResult single = await market.Cluster.RunAsync("waiting", "release", keys[0]);
        Assert.Contains("is an effect of a state machine", single.Errors);

        string dropped = await market.RunAsync("waiting", "drop", "--keys", await market.WriteAsync(keys[1..^1]));
        await market.RunAsync("waiting", "release", "--destination", Bank.Printer);

        Assert.StartsWith($"{Pages - 2} dropped", dropped);
        await market.UntilWaitingAsync(Calls);
        Assert.Equal(["page 1", $"page {Pages}"], market.Bank.OrdersOf(Bank.Printer).Order());
    }

    /// <summary>The timer of c has sent money to d again, which the restore has erased.</summary>
    private static async Task AssertErasedStaysSoAsync(Market market)
    {
        Assert.Equal("99 -", await market.CentsAsync("cd"));
        Assert.Contains("A restore has erased the entity", Assert.Single(await market.ReadDeadLettersAsync()));

        await market.RunAsync("outbox", "requeue", "--all");

        Assert.Equal(1, (await market.UntilAsync("d", _ => true)).Cents);
    }

    public sealed class FormerCluster : IAsyncLifetime
    {
        public const string Prefix = "own";

        private const string Groups = """
            actorphysics.groups = [
              { id = 1, name = main, machine = press }, { id = 2, name = config, machine = config }
            ]
            """;

        private string _backup = "";
        private string _later = "";

        internal Market Market { get; private set; } = null!;

        public async Task InitializeAsync()
        {
            var bank = new Bank();
            Market = new Market(await Markets.StartAsync(Host.Standalone, bank, Groups), bank, Prefix);
            await Market.FillAsync("abcd");
            await Market.PauseAsync();
            await Market.AskAsync("a", new Buy("book"), new Buy("invoice") { Key = "invoice-7" });
            await Market.AskAsync("a", new Buy("thanks") { Destination = Bank.Mail });
            await Market.AskAsync("a", new Soon(new Buy("rent"), new Give("b", 7)));
            await Market.AskAsync("c", new Soon(Give: new Give("d", 1)));
            await Market.OpenSaleAsync(SaleKind.Impatient);
            ActorPhysicsClient client = await Market.Cluster.ConnectAsync();
            for (int pages = 0; pages < Pages; pages += 100)
            {
                await client.WriteAsync(new GroupId(1), "100"u8.ToArray());
            }

            _backup = await Market.OnlyBackUpAsync();
            await Market.AskAsync("d", new Close(Erases: true));
            _later = await Market.BackUpAsync();
        }

        public async Task DisposeAsync()
        {
            await Market.Cluster.DisposeAsync();
            Market.Bank.Dispose();
        }

        /// <summary>The restored cluster has the pause under which the backup was taken, so this ends it.</summary>
        internal async Task<HostCluster> RestoreAsync(Host host, Bank bank)
        {
            string folder = Market.NewPath();
            CliResult restore =
                await CommandLine.RunAsync("restore", _backup, "--erasures-from", _later, "--data", folder);
            Assert.Contains("actorphysics waiting release --all", restore.Output);
            string settings = await File.ReadAllTextAsync(Path.Combine(folder, "restore.conf"));
            HostCluster cluster = await Markets.StartAsync(host, bank, settings);
            await cluster.SucceedsAsync("outbox", "resume", "--all");
            return cluster;
        }
    }
}
