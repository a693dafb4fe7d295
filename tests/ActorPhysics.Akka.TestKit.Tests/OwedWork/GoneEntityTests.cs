using System.Text;
using ActorPhysics.Entities.Jobs;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Akka.Testing.Tests.OwedWork;

/// <summary>Work that outlasts its entity, or the wait for it, neither brings the entity back nor vanishes.</summary>
public sealed class GoneEntityTests
{
    [Theory]
    [InlineData("anna exists")]
    [InlineData(null)]
    public async Task A_late_answer_does_not_create_a_deleted_entity_and_its_letter_shows_the_request(string? firstState)
    {
        await using Office office = await Office.StartAsync();
        await office.SetPausedAsync("bank", isPaused: true);
        await office.ActAsync(new Act { Note = firstState, Pay = new Pay("order 7") });
        await office.ActAsync(new Act { Note = "more" });
        await office.ActAsync(new Act { Deletes = true });

        await office.SetPausedAsync("bank", isPaused: false);
        await office.App.WaitAsync(allowFailures: true);
        await office.RequeueAsync(force: true);

        Assert.Null(await office.NotesAsync());
        DeadEffect letter = Assert.Single(await office.LettersAsync());
        Assert.Contains("was deleted or has expired", letter.Reason, StringComparison.Ordinal);
        Assert.Contains("order 7", Encoding.UTF8.GetString(letter.Effect.Payload.Span), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_late_charge_can_be_refunded_and_the_answer_to_the_refund_creates_nothing_either()
    {
        await using Office office = await Office.StartAsync();

        await office.ActAsync(new Act { Pay = new Pay("order", Refunds: true), Deletes = true });

        Assert.Equal(["order", "refund of order"], office.World.Paid);
        Assert.Null(await office.NotesAsync());
    }

    [Fact]
    public async Task An_own_message_does_not_create_a_deleted_entity()
    {
        await using Office office = await Office.StartAsync();

        await office.ActAsync(new Act { ToSelf = new Write("again"), Deletes = true });

        Assert.Null(await office.NotesAsync());
        Assert.Single(await office.LettersAsync());
    }

    [Fact]
    public async Task The_requeued_firing_of_a_timer_does_not_create_a_deleted_entity()
    {
        await using Office office = await Office.StartAsync();
        office.World.Refused = ["tick"];
        await office.ActAsync(new Act { Every = new Tick(TimeSpan.FromDays(1)) });
        await office.PassAsync(TimeSpan.FromDays(1));
        await office.ActAsync(new Act { Deletes = true });
        office.World.Refused = [];

        await office.RequeueAsync();

        Assert.Null(await office.NotesAsync());
    }

    [Fact]
    public async Task The_message_of_a_job_does_not_create_a_deleted_entity()
    {
        await using Office office = await Office.StartAsync();
        await office.ActAsync(new Act { Note = "first" });
        office.World.Throwing = ["circular"];
        await office.App.Entities.Get<Circular>("run").AskAsync(new StartJob<Write>(new Write("circular")));
        await office.ActAsync(new Act { Deletes = true });
        office.World.Throwing = [];

        await office.PassAsync(TimeSpan.FromMinutes(2));

        Assert.Null(await office.NotesAsync());
        Assert.Contains("was deleted", Assert.Single(await office.LettersAsync()).Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_answer_gives_an_entity_its_first_state_also_under_the_id_of_a_deleted_one()
    {
        await using Office office = await Office.StartAsync();
        await office.ActAsync(new Act { Note = "first" });
        await office.ActAsync(new Act { Deletes = true });

        await office.ActAsync(new Act { Pay = new Pay("new") });

        Assert.Equal("paid new", await office.NotesAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_failed_call_of_an_erased_entity_keeps_its_data_unless_it_may_be_lost(bool failsFirst)
    {
        await using Office office = await Office.StartAsync();
        office.World.Refused = ["900", "leaflet"];
        await office.ActAsync(new Act { Leaflet = new Leaflet("leaflet"), Erases = !failsFirst }, "ben");
        await office.ActAsync(new Act { Payout = new Payout("900"), Erases = !failsFirst });
        if (failsFirst)
        {
            await office.ActAsync(new Act { Erases = true }, "ben");
            await office.ActAsync(new Act { Erases = true });
        }

        office.World.Refused = [];

        Assert.Equal(new RequeueResult(1, 0), await office.RequeueAsync());
        Assert.Equal(["900"], office.World.Paid);
        Assert.Contains("its data is erased", Assert.Single(await office.LettersAsync()).Reason, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task After_an_erasure_only_the_answer_of_a_failure_is_a_letter(bool fails)
    {
        await using Office office = await Office.StartAsync();
        office.World.Refused = fails ? ["order"] : [];

        await office.ActAsync(new Act { Pay = new Pay("order"), Erases = true });

        Assert.Null(await office.NotesAsync());
        Assert.Equal(fails ? 1 : 0, (await office.LettersAsync()).Count(letter => !letter.Effect.Payload.IsEmpty));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_late_reply_that_no_handler_takes_is_a_letter_if_its_request_took_effect(bool takesEffect)
    {
        await using Office office = await Office.StartAsync();
        office.World.Throwing = ["slow"];
        await office.ActAsync(new Act { AskOther = new Write("slow") });
        await office.PassAsync(TimeSpan.FromMinutes(1));
        Assert.Equal("timed out", await office.NotesAsync());

        office.World.Throwing = [];
        office.World.Refused = takesEffect ? [] : ["slow"];
        await office.PassAsync(TimeSpan.FromMinutes(2));

        Assert.Equal(
            takesEffect ? 1 : 0,
            (await office.LettersAsync()).Count(letter => letter.Reason.Contains("handler for LateAnswer<Write", StringComparison.Ordinal)));
    }
}
