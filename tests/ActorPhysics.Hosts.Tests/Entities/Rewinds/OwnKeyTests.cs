using ActorPhysics.Entities;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities.Rewinds;

/// <summary>Calls with a <see cref="CallOptions.IdempotencyKey"/>.</summary>
[Collection(nameof(Markets))]
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class OwnKeyTests(Markets markets)
{
    [Theory]
    [BothHosts]
    public async Task Each_kind_of_destination_gets_the_key_before_and_after_a_put_back(Host host)
    {
        Market market = await markets.OpenAsync(host);
        string[] destinations = [Bank.Cards, Bank.Transfers, Bank.Web];
        await market.PauseAsync();
        await market.FillAsync("a");
        foreach (string destination in destinations)
        {
            await market.AskAsync("a", new Buy(destination) { Destination = destination, Key = KeyOf(destination) });
        }

        await market.PutBackAsync(await market.BackUpAsync(), "a");

        Assert.Equal(destinations.Select(KeyOf), (await market.UntilWaitingAsync(3)).Select(each => $"{each["key"]}"));
        await market.RunAsync(["waiting", "release", .. destinations.Select(KeyOf)]);
        await market.UntilWaitingAsync(0);
        Assert.All(destinations, each => Assert.Equal([KeyOf(each), KeyOf(each)], market.KeysOf("a", each)));

        static string KeyOf(string destination) => $"invoice 7/{destination}";
    }

    [Fact]
    public async Task A_dead_letter_keeps_it_through_a_put_back_and_a_requeue()
    {
        Market market = await markets.OpenAsync();
        market.Bank.Barred[market.IdOf("a")] = true;
        await market.AskAsync("a", new Deposit(1), new Announce("news") { Key = "issue-1" });
        await market.UntilPendingAsync(0);
        string backup = await market.BackUpAsync();
        market.Bank.Barred.Clear();
        await market.RunAsync("outbox", "requeue", "--all");
        await market.UntilPendingAsync(0);

        await market.PutBackAsync(backup, "a");
        await market.RunAsync("outbox", "requeue", "--all", "--force");
        await market.ReleaseAsync();

        Assert.Equal(["issue-1", "issue-1", "issue-1"], market.KeysOf("a", "news"));
    }

    [Fact]
    public async Task What_a_function_asks_of_entities_takes_effect_once_for_each_key()
    {
        Market market = await markets.OpenAsync();

        foreach (string key in (string[])["first", "first", "second"])
        {
            await market.AskAsync("a", new Buy("book") { Destination = Bank.Till, Key = market.IdOf(key) });
        }

        await market.UntilAsync("a", purse => purse.Answers.Count == 3);
        Assert.Equal(2, (await market.ReadAsync("till"))!.Cents);
    }

    [Fact]
    public async Task A_key_that_no_header_can_carry_is_sent_as_its_hash_and_an_empty_one_fails()
    {
        Market market = await markets.OpenAsync();
        string longest = new('k', 255);

        await EntityCluster.FailsAsync(
            EntityFailure.InvalidRequest, () => market.AskAsync("a", new Buy("book") { Key = " " }));
        foreach (string key in (string[])[longest, "\u00e4", "7 ", "7\r\nHost: other", longest + "k"])
        {
            await market.AskAsync("a", new Buy("book") { Key = key });
        }

        await market.UntilPendingAsync(0);
        string[] sent = market.KeysOf("a", "book");
        Assert.Equal([longest, "33e6d73fee82904c8d7afb78de1154d1e8dc2a0edb08120e63df5b9385c2d9cc"], sent[..2]);
        Assert.Equal([255, 64, 64, 64, 64], sent.Distinct().Select(key => key.Length));
    }

    [Fact]
    public async Task The_calls_of_a_CallAll_cannot_share_one()
    {
        Market market = await markets.OpenAsync();

        var failure = await Assert.ThrowsAsync<EntityException>(() => market.OpenSaleAsync(SaleKind.SharedKey));

        Assert.Contains("calls with one idempotency key for one call", failure.Message);
        Assert.Empty(market.OrdersOf("sale"));
    }
}
