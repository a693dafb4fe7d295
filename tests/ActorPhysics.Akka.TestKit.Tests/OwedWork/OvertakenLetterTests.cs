using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Akka.Testing.Tests.OwedWork;

/// <summary>A requeued letter does not overwrite what later work of its order has stored.</summary>
public sealed class OvertakenLetterTests
{
    [Theory]
    [InlineData("message")]
    [InlineData("own message")]
    [InlineData("answer")]
    [InlineData("call")]
    public async Task A_letter_that_later_work_has_overtaken_says_so_and_needs_force(string kind)
    {
        await using Office office = await Office.StartAsync();
        office.World.Refused = kind == "answer" ? ["paid old"] : ["old"];
        await office.ActAsync(ActOf(kind, "old"));
        Assert.DoesNotContain("overtaken", Assert.Single(await office.LettersAsync()).Reason, StringComparison.Ordinal);

        await office.ActAsync(ActOf(kind, "new"));
        office.World.Refused = [];

        Assert.Contains("overtaken", Assert.Single(await office.LettersAsync()).Reason, StringComparison.Ordinal);
        Assert.Contains("overtaken", Assert.Single(await office.FailuresAsync()), StringComparison.Ordinal);
        Assert.Equal(new RequeueResult(0, 1), await office.RequeueAsync());
        Assert.Equal(new RequeueResult(1, 0), await office.RequeueAsync(force: true));
        Assert.Empty(await office.LettersAsync());
    }

    [Fact]
    public async Task Work_of_another_order_overtakes_nothing()
    {
        await using Office office = await Office.StartAsync();
        office.World.Refused = ["old"];
        await office.ActAsync(ActOf("message", "old"));
        await office.ActAsync(ActOf("call", "new"));
        await office.ActAsync(ActOf("message", "new"), "ben");
        office.World.Refused = [];

        Assert.Equal(new RequeueResult(1, 0), await office.RequeueAsync());
    }

    [Fact]
    public async Task A_timer_is_overtaken_by_another_timer_of_its_entity()
    {
        await using Office office = await Office.StartAsync();
        office.World.Refused = ["tick"];
        await office.ActAsync(new Act { Every = new Tick(TimeSpan.FromMinutes(40)), Polls = true });

        await office.PassAsync(TimeSpan.FromMinutes(70));

        Assert.Equal(new RequeueResult(0, 1), await office.RequeueAsync());
    }

    private static Act ActOf(string kind, string text) => kind switch
    {
        "message" => new Act { ToOther = new Write(text) },
        "own message" => new Act { ToSelf = new Write(text) },
        "answer" => new Act { Pay = new Pay(text) },
        _ => new Act { Payout = new Payout(text) },
    };
}
