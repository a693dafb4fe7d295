using System.Text.Json.Nodes;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities.Rewinds;

/// <summary>Entities that own more than one page or one step can hold. They would slow the shared cluster.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class LargePutBackTests(Markets markets) : IClassFixture<Markets>
{
    private const int Many = 250;

    [Theory]
    [BothHosts]
    public async Task Large_collections_and_many_timers_messages_and_receipts_replace_as_many_later_ones(Host host)
    {
        Market market = await markets.OpenAsync(host);
        await market.FillAsync("ab");
        await market.AskAsync("a", new Scribble(new string('o', 50), 1500));
        await DepositEachAsync("old");
        await market.PauseAsync();
        await market.RunAsync("entities", "pause", "purse", market.IdOf("b"));
        await market.AskAsync("a", new Soon(Timers: Many));
        await Task.WhenAll(Enumerable.Range(0, Many).Select(_ => market.AskAsync("b", new Give("a", 1))));
        string scribbles = await ShowAsync();
        string backup = await market.BackUpAsync(paused: "b");
        await DepositEachAsync("new");
        await market.PauseAsync();
        await market.AskAsync("a", new Scribble("new", 1600), new Soon(Timers: Many, Name: "new"));
        await market.AskAsync("a", new Buy([.. Enumerable.Range(0, Many).Select(number => $"{number}")]));

        await market.PutBackAsync(backup, "ab");

        await market.RunAsync("outbox", "resume", "--all");
        await market.UntilWaitingAsync(0);
        await DepositEachAsync("old");
        await DepositEachAsync("new");
        Assert.Equal($"{100 + (3 * Many)} {100 - Many}", await market.CentsAsync("ab"));
        Assert.Equal(Many, (await market.ReadAsync("a"))!.Rings);
        Assert.Equal(scribbles, await ShowAsync());

        Task DepositEachAsync(string key) => Task.WhenAll(Enumerable.Range(0, Many).Select(number =>
            market.Entities.Get<Purse>(market.IdOf("a")).AskAsync(new Deposit(1), $"{key} {number}")));

        Task<string> ShowAsync() => market.Entities.Get<Purse>(market.IdOf("a")).AskAsync(new ShowScribbles());
    }

    [Fact]
    public async Task The_list_has_no_cap_and_a_long_file_of_keys_drops_just_those()
    {
        Market market = await markets.OpenAsync();
        string[] orders = [.. Enumerable.Range(0, 2100).Select(number => $"{number}")];
        await market.PauseAsync();
        await market.AskAsync("a", [new Deposit(1), .. orders.Chunk(300).Select(some => new Announce(some))]);
        string backup = await market.OnlyBackUpAsync();

        string report = await market.PutBackAsync(backup, "a");

        Assert.Equal(orders.Length, report.Split("was pending: ").Length - 1);
        await market.RunAsync("outbox", "resume", "--all");
        JsonObject[] waiting = await market.UntilWaitingAsync(orders.Length);
        Assert.Equal(orders, waiting.Select(each => $"{each["request"]!["order"]}"));
        string file = await market.WriteAsync(waiting[1..^1].Select(each => $"{each["key"]}"));
        Assert.Equal("2098 dropped, 2 others still wait\n", await market.RunAsync("waiting", "drop", "--keys", file));
        await market.ReleaseAsync();
        Assert.Equal(["0", "2099"], market.OrdersOf("a"));
        Assert.Empty(await market.ReadDeadLettersAsync());
    }
}
