namespace ActorPhysics.Samples.Billing.Demo;

/// <param name="LastStep">The step in which the customer's invoice should end.</param>
internal sealed record Subscriber(string Id, string Card, string LastStep, uint CreditCents = 0)
{
    public string Invoice => $"{Id}.{Cast.Month}";

    public long Cents => Cast.FeeCents - CreditCents;
}

/// <summary>The customers of the demo, and what should become of their invoices.</summary>
/// <param name="size">Multiplies the number of customers who pay.</param>
internal sealed class Cast(int size)
{
    public const string Plan = "basic";
    public const long FeeCents = 1_550;
    public const uint CreditCents = 200;

    /// <summary>The demo bills a whole month after the trials in advance, so its amounts are the same on every date.</summary>
    public static readonly string Month = Months.Of(DateTimeOffset.UtcNow.AddMonths(2));

    public static readonly Subscriber Voided = new("voided", Cards.Slow, "Voided", CreditCents);
    public static readonly Subscriber NewCard = new("new-card", Cards.Declined, "Paid");
    public static readonly Subscriber Transfer = new("transfer", Cards.Declined, "Paid");
    public static readonly Subscriber[] Defaulters = [.. Defaulting("defaulter", 4)];

    /// <summary>Their final notices expire during the rollback.</summary>
    public static readonly Subscriber[] Expired = [.. Defaulters, NewCard];

    /// <summary>They get a final notice from the next build.</summary>
    public static readonly Subscriber[] Notified = [.. Expired, Transfer];

    /// <summary>They begin a long trial after the backup. The restore loses them, so the second run has other batches than the first.</summary>
    public static readonly string[] Lost = ["backed-up-3-lost", "backed-up-4-lost", "backed-up-5-lost"];

    public int Size => size;

    /// <summary>They subscribe before the credit is given.</summary>
    public Subscriber[] Credited { get; } = [.. Paying("credited", 60 * size, CreditCents), Voided];

    /// <summary>They subscribe during the rollback.</summary>
    public Subscriber[] Latecomers { get; } = [.. Paying("latecomer", 12 * size), .. Defaulting("late-defaulter", 2)];

    /// <summary>Their billing run is backed up and restored.</summary>
    public Subscriber[] BackedUp { get; } = [.. Paying("backed-up", 50 * size)];

    public Subscriber[] UpToRollback => [.. Credited, .. Notified, .. Latecomers];

    public Subscriber[] All => [.. UpToRollback, .. BackedUp];

    private static IEnumerable<Subscriber> Paying(string name, int count, uint creditCents = 0)
    {
        string[] cards = [Cards.Good, Cards.WebhookBeforeReply, Cards.WebhookTwice, Cards.NoWebhook];
        return Enumerable.Range(1, count)
            .Select(i => new Subscriber($"{name}-{i}", cards[i % cards.Length], "Paid", creditCents));
    }

    private static IEnumerable<Subscriber> Defaulting(string name, int count) =>
        Enumerable.Range(1, count).Select(i => new Subscriber($"{name}-{i}", Cards.Declined, "WrittenOff"));
}
