namespace ActorPhysics.Hosts.Tests.Entities.Bookkeeping;

public sealed class JudgeTests
{
    private static readonly Evidence Right = new()
    {
        Attempts = [new("k1", "rent")],
        ExpectedCharges = ["rent"],
        BookedCharges = ["rent"],
        ExpectedCoins = [new("penny", "anna", Giver: "ben")],
        FoundCoins = [new("penny", "anna")],
        ErasedTexts = [("anna", "Anna Adams")],
        FoundTexts = [("a letter", "Dear Ben Brown")],
    };

    [Fact]
    public void A_charge_may_be_repeated_only_under_its_key()
    {
        Accepts(Right with { Attempts = [new("k1", "rent"), new("k1", "rent")] });
        Rejects(Right with { Attempts = [new("k1", "rent"), new("k2", "rent")] }, "rent was charged under the keys k1 and k2");
    }

    [Fact]
    public void A_charge_that_a_restore_has_undone_needs_no_booking_but_keeps_its_key()
    {
        Accepts(Right with { Attempts = [new("k0", "undone"), new("k1", "rent")] });
        Rejects(Right with { Attempts = [new("k1", "undone"), new("k1", "rent")] }, "undone and rent share the key k1");
    }

    [Fact]
    public void Each_charge_is_made_and_booked_once()
    {
        Rejects(Right with { BookedCharges = [] }, "rent is not booked");
        Rejects(Right with { BookedCharges = ["rent", "rent"] }, "rent is booked more than once");
        Rejects(Right with { Attempts = [] }, "rent is booked, but was never charged");
    }

    [Fact]
    public void Money_may_be_missing_only_if_its_holder_or_giver_is_reported()
    {
        Accepts(Right with { FoundCoins = [], Reported = ["anna"] });
        Accepts(Right with { FoundCoins = [], Reported = ["ben"] });
        Rejects(Right with { FoundCoins = [], Reported = ["carl"] }, "anna has lost penny, unreported");
    }

    [Fact]
    public void No_report_excuses_money_that_is_doubled_misplaced_or_from_a_later_time()
    {
        Evidence reported = Right with { Reported = ["anna", "ben"] };

        Rejects(reported with { FoundCoins = [new("penny", "anna"), new("penny", "anna")] }, "penny exists more than once");
        Rejects(reported with { FoundCoins = [new("penny", "ben")] }, "ben should not have penny");
        Rejects(reported with { ExpectedCoins = [] }, "anna should not have penny");
    }

    [Fact]
    public void Erased_text_may_return_only_if_its_customer_is_reported()
    {
        Evidence returned = Right with { FoundTexts = [("a letter", "Dear Anna Adams")] };

        Accepts(returned with { Reported = ["anna"] });
        Rejects(returned with { Reported = ["ben"] }, "a letter has erased text of anna, unreported");
    }

    private static void Accepts(Evidence evidence) => Assert.Empty(Judge.FindViolations(evidence));

    private static void Rejects(Evidence evidence, string violation) => Assert.Equal(violation, Assert.Single(Judge.FindViolations(evidence)));
}
