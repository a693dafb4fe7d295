using System.Globalization;
using System.Text.Json.Nodes;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client.Control;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities.Rewinds;

/// <summary>The command <c>waiting</c>, after put-backs.</summary>
[Collection(nameof(Markets))]
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class WaitingTests(Markets markets)
{
    [Theory]
    [BothHosts]
    public async Task What_leaves_the_set_is_listed_and_degrades_the_health_until_its_release(Host host)
    {
        Market market = await markets.OpenAsync(host);
        await market.FillAsync("ab");
        await market.PauseAsync();
        await market.AskAsync("a", new Buy("book"), new Buy("thanks") { Destination = Bank.Mail });
        await market.AskAsync("a", new Soon(new Buy("rent") { Destination = Bank.Transfers }, new Give("b", 7)));
        JsonObject[] lines = await market.ExportAsync(await market.BackUpAsync(), "a");

        await market.PutBackAsync(lines);

        // The receiver has handled the timer's message before. It waits all the same, and has no second effect.
        JsonObject[] waiting = await market.UntilWaitingAsync(3);
        Assert.Equal(["$entity", Bank.Cards, Bank.Transfers], waiting.Select(each => $"{each["destination"]}"));
        Assert.All(waiting, each => Assert.Equal(market.KeyOf("a"), $"{each["entity"]}"));
        Assert.Equal((market.KeyOf("b"), 7), ($"{waiting[0]["receiver"]}", (int)waiting[0]["request"]!["cents"]!));
        Assert.Equal(("Charge", "book"), ($"{waiting[1]["requestType"]}", $"{waiting[1]["request"]!["order"]}"));
        Assert.Equal([$"{waiting[1]["key"]}"], market.KeysOf("a", "book"));
        Assert.Equal([$"{waiting[2]["key"]}"], market.KeysOf("a", "rent"));
        Assert.Equal(2, market.KeysOf("a", "thanks").Length);

        string[] text = (await market.RunAsync("waiting", "--destination", Bank.Cards)).TrimEnd().Split('\n');
        Assert.Equal(3, text.Length);
        string period = $"put-back {waiting[0]["rewind"]} of 1 entities: the history from {lines[0]["asOf"]} to ";
        Assert.StartsWith(period, text[0]);
        Assert.True(TimeOf(text[0][period.Length..].Split(' ')[0]) > TimeOf($"{lines[0]["asOf"]}"), text[0]);
        Assert.Equal("cards: 1 waiting", text[1]);
        Assert.StartsWith($"  {waiting[1]["key"]}  from {market.KeyOf("a")} to cards: Charge {{", text[2]);
        await market.UntilHealthAsync("degraded", "1 of its entities were put back");
        Assert.Contains("still waits", await market.RunAsync("outbox", "resume", "--all"));
        await market.UntilWaitingAsync(3);
        await market.AskAsync("a", new Give("b", 1));

        await market.ReleaseAsync();

        Assert.All(["book", "rent", "thanks"], order => Assert.Equal([2], Repeats(market.KeysOf("a", order))));
        Assert.Equal("92 108", await market.CentsAsync("ab"));
        Assert.Equal("nothing waits for a release\n", await market.RunAsync("waiting"));
        await market.UntilHealthAsync("healthy");

        static DateTimeOffset TimeOf(string time) => DateTimeOffset.Parse(time, CultureInfo.InvariantCulture);

        static IEnumerable<int> Repeats(string[] keys) => keys.CountBy(key => key).Select(each => each.Value);
    }

    [Theory]
    [BothHosts]
    public async Task Single_calls_are_released_in_their_order_or_dropped_in_doubt_while_the_others_wait(Host host)
    {
        Market market = await markets.OpenAsync(host);
        await market.FillAsync("ab");
        await market.PutBackAsync(await market.BackUpAsync(), "ab");
        await market.AskAsync("a", new Buy("1", "2", "3", "4", "5"));
        await market.AskAsync("b", new Buy("6"), new Buy("7") { Destination = Bank.Transfers });
        string[] keys = [.. (await market.UntilWaitingAsync(7)).Select(each => $"{each["key"]}")];

        Assert.Equal("1 released, 6 others still wait\n", await market.RunAsync("waiting", "release", keys[1]));
        Assert.True((bool)(await market.UntilWaitingAsync(7))[1]["released"]!);
        Assert.Empty(market.OrdersOf("a"));

        Assert.StartsWith("1 dropped", await market.RunAsync("waiting", "drop", keys[0]));
        await market.UntilWaitingAsync(5);
        Assert.Equal(["1 in doubt", "2 done"], (await market.ReadAsync("a"))!.Answers);

        string file = await market.WriteAsync(["a key of another day", $" {keys[3]}\r", ""]);
        CliResult drop = await market.Cluster.RunAsync("waiting", "drop", "--keys", file);
        Assert.Equal((0, "1 dropped, 4 others still wait\n"), (drop.ExitCode, drop.Output));
        Assert.Contains("nothing waits under 1 of the 2 keys", drop.Errors);
        await market.RunAsync("waiting", "release", "--keys", await market.WriteAsync([keys[2]]));
        await market.UntilWaitingAsync(3);

        await market.RunAsync("waiting", "release", "--entity", market.KeyOf("b"));
        await market.UntilWaitingAsync(1);
        await market.AskAsync("b", new Buy("8") { Destination = Bank.Transfers });
        await market.RunAsync("waiting", "drop", "--destination", Bank.Transfers);
        await market.UntilWaitingAsync(1);
        await market.RunAsync("waiting", "drop", "--all");
        await market.ReleaseAsync();

        Assert.Equal(["2", "3"], market.OrdersOf("a"));
        Assert.Equal(
            ["1 in doubt", "2 done", "3 done", "4 in doubt", "5 in doubt"],
            (await market.ReadAsync("a"))!.Answers.Order());
        Assert.Equal(["6 done", "7 done", "8 in doubt"], (await market.ReadAsync("b"))!.Answers.Order());
    }

    [Fact]
    public async Task A_destination_or_one_put_back_is_released_for_later_work_too()
    {
        Market market = await markets.OpenAsync();
        await market.FillAsync("abc");
        string backup = await market.BackUpAsync();
        await market.PutBackAsync(backup, "a");
        await market.PutBackAsync(backup, "b");
        await market.AskAsync("a", new Buy("1"), new Buy("2") { Destination = Bank.Transfers }, new Give("c", 1));
        await market.AskAsync("b", new Buy("3") { Destination = Bank.Transfers }, new Give("a", 10));
        await market.UntilWaitingAsync(5);

        await market.RunAsync("waiting", "release", "--destination", Bank.Cards);
        await market.AskAsync("b", new Buy("4"));
        await market.UntilWaitingAsync(4);
        Assert.Equal(["1", "4"], [.. market.OrdersOf("a"), .. market.OrdersOf("b")]);
        Assert.Contains("; released: cards", await market.RunAsync("waiting"));

        string first = $"{(await market.ListAsync("--entity", market.KeyOf("a")))[0]["rewind"]}";
        await market.RunAsync("waiting", "release", "--rewind", first);
        await market.AskAsync("a", new Give("c", 1));
        string second = $"{(await market.UntilWaitingAsync(2))[0]["rewind"]}";
        Assert.Equal("98 90 102", await market.CentsAsync("abc"));

        await market.RunAsync("waiting", "release", "--destination", "$entity");
        await market.UntilWaitingAsync(1);
        Assert.StartsWith("1 dropped", await market.RunAsync("waiting", "drop", "--rewind", second));
        await market.UntilWaitingAsync(0);
        Assert.Contains("Nothing waits now, but new work will", await market.RunAsync("waiting"));
        Assert.Equal("108 90 102", await market.CentsAsync("abc"));
        Assert.Equal(["4"], market.OrdersOf("b"));
    }

    [Theory]
    [BothHosts]
    public async Task A_dropped_message_never_arrives_and_a_dropped_question_ends_in_doubt(Host host)
    {
        Market market = await markets.OpenAsync(host);
        await market.FillAsync("abcd");
        await market.PutBackAsync(await market.BackUpAsync(), "a");
        await market.AskAsync("a", new Give("b", 1), new Give("b", 2), new Offer(["b"], 4), new Give("b", 8));
        await market.AskAsync("a", new Offer(["c", "d"], 16));
        JsonObject[] waiting = await market.UntilWaitingAsync(6);

        await market.RunAsync("waiting", "drop", KeyOf("b", 1), KeyOf("b", 4), KeyOf("c", 16));
        await market.RunAsync("waiting", "release", KeyOf("b", 2), KeyOf("d", 16));
        await market.UntilWaitingAsync(1);

        Assert.Equal("73 102 100 116", await market.CentsAsync("abcd"));
        Assert.Equal(
            ["offer done", "offer in doubt", "offer in doubt"], (await market.ReadAsync("a"))!.Answers.Order());
        await market.RunAsync("waiting", "drop", "--entity", $"purse/{market.IdOf("*")}");
        await market.ReleaseAsync();
        Assert.Equal("102", await market.CentsAsync("b"));
        Assert.Empty(await market.ReadDeadLettersAsync());

        string KeyOf(string receiver, int cents) => (string)waiting.Single(each =>
            $"{each["receiver"]}" == market.KeyOf(receiver) && (int)each["request"]!["cents"]! == cents)["key"]!;
    }

    [Fact]
    public async Task Work_waits_on_after_a_split_and_a_merge_does_not_undo_its_release()
    {
        Market market = await markets.OpenAsync();
        var control = new ControlClient(await market.Cluster.ConnectAsync());
        int shards = Assert.Single(await control.SpacesAsync()).Shards;
        await market.FillAsync("ab");
        await market.PutBackAsync(await market.BackUpAsync(), "ab");
        await market.AskAsync("a", new Buy("1"));

        // The purses cannot be in all halves, so some shard knows the put-back and has none of its entities.
        await ReshardAsync(() => control.SplitIntoAsync("entities", 2 * shards));
        await market.UntilWaitingAsync(1);
        await market.ReleaseAsync();
        await ReshardAsync(() => control.MergeIntoAsync("entities", shards));

        Assert.Equal("nothing waits for a release\n", await market.RunAsync("waiting"));
        await Task.WhenAll(market.AskAsync("a", new Buy("2")), market.AskAsync("b", new Buy("3")));
        await market.UntilPendingAsync(0);
        Assert.Equal(["1", "2", "3"], [.. market.OrdersOf("a"), .. market.OrdersOf("b")]);

        async Task ReshardAsync(Func<Task<ControlResult>> order)
        {
            await HostCluster.UntilAsync(async () => (await order()).IsSo);
            await HostCluster.UntilAsync(async () => (await control.DescribeAsync("entities"))!.Handoffs.IsEmpty);
        }
    }

    [Fact]
    public async Task A_choice_that_is_unclear_or_finds_nothing_fails_and_decides_nothing()
    {
        Market market = await markets.OpenAsync();
        await market.FillAsync("a");
        await market.PutBackAsync(await market.BackUpAsync(), "a");
        await market.AskAsync("a", new Buy("1"));
        (string[] Arguments, int ExitCode, string Text)[] mistakes =
        [
            (["release"], 2, "give either --all"),
            (["drop", "--all", "key"], 2, "give either --all"),
            (["release", "--all", "--entity", "purse"], 2, "give either --all"),
            (["release", "--destination", ""], 2, "must not be empty"),
            (["drop", "--rewind", "yesterday"], 2, "--rewind takes"),
            (["drop", "--keys", market.NewPath()], 2, "Could not find"),
            (["release", "--rewind", "restore"], 1, "nothing of 'restore' waits"),
            (["release", "key"], 1, "nothing waits under 1 of the 1 keys"),
            (["release", "--entity", "purs"], 1, "0 released"),
            (["release", "--keys", await market.WriteAsync([])], 0, "0 released"),
            (["release", "--destination", "crads"], 0, "Check the name"),
        ];

        foreach ((string[] arguments, int exitCode, string text) in mistakes)
        {
            CliResult result = await market.Cluster.RunAsync(["waiting", .. arguments]);
            Assert.Contains(text, $"{result}");
            Assert.Equal(exitCode, result.ExitCode);
        }

        await market.UntilWaitingAsync(1);
        Assert.Empty(market.OrdersOf("a"));
    }
}
