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
    public void Money_must_not_be_missing_doubled_misplaced_or_from_a_later_time()
    {
        Rejects(Right with { FoundCoins = [] }, "anna has lost penny");
        Rejects(Right with { FoundCoins = [new("penny", "anna"), new("penny", "anna")] }, "penny exists more than once");
        Rejects(Right with { ExpectedCoins = [] }, "anna should not have penny");
        Assert.Contains("ben should not have penny", Judge.FindViolations(Right with { FoundCoins = [new("penny", "ben")] }));
    }

    [Fact]
    public void Erased_text_must_not_return() =>
        Rejects(Right with { FoundTexts = [("a letter", "Dear Anna Adams")] }, "a letter has erased text of anna");

    private static void Accepts(Evidence evidence) => Assert.Empty(Judge.FindViolations(evidence));

    private static void Rejects(Evidence evidence, string violation) => Assert.Equal(violation, Assert.Single(Judge.FindViolations(evidence)));
}
