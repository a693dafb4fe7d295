using System.Text.Json.Nodes;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities.Rewinds;

/// <summary>A put-back replaces all that its entities own, and the work among them takes effect once.</summary>
[Collection(nameof(Markets))]
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class PutBackWorkTests(Markets markets)
{
    [Theory]
    [BothHosts]
    public async Task Timers_messages_and_questions_that_were_under_way_take_effect_once_after_each_import(Host host)
    {
        Market market = await markets.OpenAsync(host);
        await market.FillAsync("abcd");
        await market.AskAsync("a", new Give("b", 1));
        await market.UntilPendingAsync(0);
        await market.PauseAsync();
        await market.RunAsync("entities", "pause", "purse", market.IdOf("a"));
        await market.AskAsync("a", new Give("b", 2), new Offer(["c"], 4), new Offer(["b", "c", "d"], 8));
        await market.AskAsync("d", new Soon(Give: new Give("a", 16)));
        string backup = await market.BackUpAsync(paused: "a");
        const string Books = "85 111 112 92";
        Assert.Equal(Books, await market.CentsAsync("abcd"));

        for (int run = 0; run < 2; run++)
        {
            await market.AskAsync("b", new Give("c", 50));
            Assert.Contains("4 put back, 0 refused", await market.PutBackAsync(backup, "abcd", "--again"));
            await market.UntilWaitingAsync(0);
            Assert.Equal(Books, await market.CentsAsync("abcd"));
            Assert.Equal(4, (await market.ReadAsync("a"))!.Answers.Count);
        }
    }

    [Fact]
    public async Task An_AskAll_keeps_the_answers_that_it_had_and_gets_the_others_from_outside_after_the_release()
    {
        Market market = await markets.OpenAsync();
        await market.FillAsync("abc");
        await market.PutBackAsync(await market.BackUpAsync(), "ab");
        await market.AskAsync("a", new Offer(["b", "c"], 8));
        await market.UntilWaitingAsync(1);
        string backup = await market.OnlyBackUpAsync();
        await market.RunAsync("waiting", "drop", "--all");
        await market.ReleaseAsync();

        await market.PutBackAsync(backup, "a");

        Assert.Equal(market.KeyOf("c"), $"{(await market.UntilWaitingAsync(1))[0]["receiver"]}");
        Assert.Equal("100 108 100", await market.CentsAsync("abc"));
        await market.ReleaseAsync();
        Assert.Equal("84 108 108", await market.CentsAsync("abc"));
    }

    [Fact]
    public async Task Pending_work_of_the_undone_history_is_reported_and_never_goes_out()
    {
        Market market = await markets.OpenAsync();
        await market.FillAsync("ab");
        string backup = await market.BackUpAsync();
        await market.PauseAsync();
        await market.RunAsync("entities", "pause", "purse", market.IdOf("a"));
        await market.AskAsync("a", new Buy("undone"), new Give("b", 1), new Offer(["b", "c"], 2));
        await market.AskAsync("a", new Soon(new Buy("late")));

        string report = await market.PutBackAsync(backup, "a");

        Assert.Equal(4, report.Split('\n').Count(line => line.StartsWith("was pending: ", StringComparison.Ordinal)));
        Assert.Contains("\"order\":\"undone\"", report);
        await market.RunAsync("outbox", "resume", "--all");
        await market.RunAsync("entities", "resume", "purse", market.IdOf("a"));
        await market.ReleaseAsync();
        Assert.Empty(market.OrdersOf("a"));
        Assert.Equal("100 100 -", await market.CentsAsync("abc"));
    }

    [Theory]
    [BothHosts]
    public async Task Dead_letters_and_dead_timers_come_back_in_place_of_later_ones_and_can_be_requeued(Host host)
    {
        Market market = await markets.OpenAsync(host);
        market.Bank.Barred[market.IdOf("a")] = true;
        await market.AskAsync("a", new Deposit(100), new SetLocked(true), new Announce("old"), new Soon());
        await market.UntilPendingAsync(0);
        string backup = await market.BackUpAsync();
        await market.RunAsync("outbox", "drop", "--all");
        await market.AskAsync("a", new Announce("new"), new Soon(Name: "new"));
        await market.UntilPendingAsync(0);

        await market.PutBackAsync(backup, "a");

        await HostCluster.UntilAsync(async () => (await market.ReadDeadLettersAsync()).Length == 2);
        market.Bank.Barred.Clear();
        await market.AskAsync("a", new SetLocked(false));
        Assert.StartsWith("2 ", await market.RunAsync("outbox", "requeue", "--all", "--force"));
        Assert.Equal([$"{(await market.UntilWaitingAsync(1))[0]["key"]}"], market.KeysOf("a", "old"));
        await market.ReleaseAsync();
        Assert.Equal(["old", "new", "old"], market.OrdersOf("a"));
        Assert.Equal(1, (await market.ReadAsync("a"))!.Rings);
        Assert.Empty(await market.ReadDeadLettersAsync());
    }

    [Fact]
    public async Task A_sender_that_had_deleted_itself_has_a_line_and_pays_its_heir_again()
    {
        Market market = await markets.OpenAsync();
        await market.FillAsync("ab");
        await market.RunAsync("entities", "pause", "purse", market.IdOf("a"));
        await market.AskAsync("a", new Close(Heir: "b"));
        JsonObject[] lines = await market.ExportAsync(await market.BackUpAsync(paused: "a"), "ab");
        await market.AskAsync("a", new Deposit(5));

        await market.PutBackAsync(lines);

        await market.UntilWaitingAsync(0);
        Assert.True((bool)lines[0]["deleted"]!);
        Assert.Equal("- 200", await market.CentsAsync("ab"));
    }

    [Fact]
    public async Task A_line_without_timers_keeps_the_present_ones()
    {
        Market market = await markets.OpenAsync();
        await market.PauseAsync();
        await market.AskAsync("a", new Soon(new Buy("old")));
        JsonObject[] lines = await market.ExportAsync(await market.BackUpAsync(), "a");
        await market.PauseAsync();
        await market.AskAsync("a", new Soon(new Buy("new"), Name: "new"));

        Assert.True(lines[0].Remove("timers"));
        await market.PutBackAsync(lines);

        await market.RunAsync("outbox", "resume", "--all");
        await market.ReleaseAsync();
        Assert.Equal(["old", "new"], market.OrdersOf("a"));
        Assert.Equal(1, (await market.ReadAsync("a"))!.Rings);
    }

    [Fact]
    public async Task A_clients_key_is_known_again_if_the_backup_knew_it_and_else_is_new()
    {
        Market market = await markets.OpenAsync();
        await DepositAsync("before", 1);
        string backup = await market.BackUpAsync();
        await DepositAsync("after", 10);

        await market.PutBackAsync(backup, "a");

        Assert.Equal((1, 11), (await DepositAsync("before", 1), await DepositAsync("after", 10)));
        Assert.Equal("11", await market.CentsAsync("a"));

        Task<long> DepositAsync(string key, long cents) =>
            market.Entities.Get<Purse>(market.IdOf("a")).AskAsync(new Deposit(cents), key);
    }

    [Theory]
    [BothHosts]
    public async Task Unique_values_that_were_swapped_go_back_with_the_work_of_their_entities(Host host)
    {
        Market market = await markets.OpenAsync(host);
        await market.PauseAsync();
        await market.AskAsync("a", new SetEmail(market.IdOf("a")), new Scribble("old", 2), new Buy("book"));
        await market.AskAsync("b", new SetEmail(market.IdOf("b")));

        // Taking a unique value is a transaction, which may end in its shard only after the reply. A read awaits that.
        await market.ReadAsync("b");
        string scribbles = await ShowAsync();
        string backup = await market.BackUpAsync();
        await market.AskAsync("a", new SetEmail(null), new Scribble("new", 3));
        await market.AskAsync("b", new SetEmail(market.IdOf("a")));
        await market.AskAsync("a", new SetEmail(market.IdOf("b")));

        await market.PutBackAsync(backup, "ab");

        await market.UntilWaitingAsync(1);
        Assert.Equal(scribbles, await ShowAsync());
        foreach (string id in (string[])[market.IdOf("a"), market.IdOf("b")])
        {
            var holders = await market.Entities.States<PurseState>().Where(each => each.Email == id).ReadAsync();
            Assert.Equal([id], holders.Items.Keys);
        }

        Task<string> ShowAsync() => market.Entities.Get<Purse>(market.IdOf("a")).AskAsync(new ShowScribbles());
    }

    [Theory]
    [BothHosts]
    public async Task A_parent_whose_children_are_deleted_as_newer_runs_them_again_under_their_first_keys(Host host)
    {
        Market market = await markets.OpenAsync(host);
        await market.FillAsync("ab");
        await market.PauseAsync();
        await market.OpenSaleAsync(SaleKind.ByChildren);
        string backup = await market.BackUpAsync();
        await market.UntilSoldAsync();
        JsonObject[] lines =
            [.. await market.ExportAsync(backup, "ab"), .. await market.ExportTypeAsync(backup, "sale")];

        // The second import finds each child between its debit and its credit.
        for (int run = 0; run < 2; run++)
        {
            string report =
                await market.PutBackAsync(lines, "--again", "--delete-newer", $"payout/{market.IdOf("sale")}:");
            Assert.Contains("(3 of them newer", report);
            Assert.All(await market.UntilWaitingAsync(3), each => Assert.Equal(Bank.Cards, $"{each["destination"]}"));
            Assert.Equal("94 100", await market.CentsAsync("ab"));
        }

        await market.ReleaseAsync();

        Assert.Equal(6, (await market.UntilSoldAsync()).Paid);
        Assert.Equal("94 106", await market.CentsAsync("ab"));
        Assert.Equal(6, market.OrdersOf("sale").Length);
        Assert.All(market.OrdersOf("sale"), order => Assert.Single(market.KeysOf("sale", order).Distinct()));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_parent_that_is_put_back_alone_asks_its_children_for_their_results(bool hadStartedThem)
    {
        Market market = await markets.OpenAsync();
        await market.FillAsync("ab");
        await market.RunAsync("outbox", "pause", hadStartedThem ? Bank.Cards : "--timers");
        await market.OpenSaleAsync(SaleKind.ByChildren);
        await market.UntilAsync("a", purse => purse.Cents == (hadStartedThem ? 94 : 100));
        await market.UntilPendingAsync(hadStartedThem ? 3 : 1);
        string backup = await market.BackUpAsync();
        await market.UntilSoldAsync();

        await market.PutBackAsync(await market.ExportTypeAsync(backup, "sale"));

        await market.UntilWaitingAsync(3);
        await market.ReleaseAsync();
        Assert.Equal(6, (await market.UntilSoldAsync()).Paid);
        Assert.Equal(("94 106", 3), (await market.CentsAsync("ab"), market.OrdersOf("sale").Length));
    }

    [Theory]
    [BothHosts]
    public async Task A_step_does_not_time_out_while_its_call_waits(Host host)
    {
        Market market = await markets.OpenAsync(host);
        await market.PauseAsync();
        await market.OpenSaleAsync(SaleKind.Impatient);
        string backup = await market.BackUpAsync();

        await market.PutBackAsync(await market.ExportTypeAsync(backup, "sale"));

        // The overdue timer counts as pending until it has been put off.
        await market.UntilWaitingAsync(1);
        await market.ReleaseAsync();
        SaleState sale = await market.UntilSoldAsync();
        Assert.Equal(("Collected", 0), (sale.Step, sale.Paid));
    }

    [Fact]
    public async Task An_erased_entity_is_left_out_and_no_message_of_the_others_brings_it_back()
    {
        Market market = await markets.OpenAsync();
        await market.FillAsync("ab");
        await market.PauseAsync();
        await market.AskAsync("a", new Soon(Give: new Give("b", 7)));
        string backup = await market.OnlyBackUpAsync();
        await market.AskAsync("b", new Close(Erases: true));

        CliResult import = await market.ImportAsync(await market.ExportAsync(backup, "ab"), "--force");

        Assert.Equal(1, import.ExitCode);
        Assert.StartsWith("1 put back, 1 refused", import.Output);
        Assert.Contains($"line 2: {market.KeyOf("b")}: It was erased", import.Errors);
        await market.RunAsync("outbox", "resume", "--all");
        await market.UntilWaitingAsync(1);
        await market.ReleaseAsync();
        Assert.Equal("93 -", await market.CentsAsync("ab"));
        Assert.Contains("erased after this message", Assert.Single(await market.ReadDeadLettersAsync()));

        await market.PutBackAsync(backup, "ab", "--with-erased");
        await market.UntilWaitingAsync(0);
        Assert.Equal("93 107", await market.CentsAsync("ab"));
    }
}
