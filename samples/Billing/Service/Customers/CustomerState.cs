namespace ActorPhysics.Samples.Billing;

public enum Standing { Trial, Active, PastDue, Cancelled }

[OrderedIndex(nameof(Email), IsUnique = true)]
[OrderedIndex(nameof(LowerCaseName))]
public sealed class CustomerState
{
    public string Name { get; init; } = "";
    public string LowerCaseName { get; init; } = "";
    public string? Email { get; init; }
    public string Country { get; init; } = "";
    public string Plan { get; set; } = "";
    public string Card { get; set; } = "";
    public long CreditCents { get; set; }
    public bool IsInTrial { get; set; }
    public bool IsCancelled { get; set; }

    /// <summary>The time before this was free, or its fee is in <see cref="UnbilledFees"/> or on an invoice.</summary>
    public DateTimeOffset AccruedUntil { get; set; }
    public List<Line> UnbilledFees { get; init; } = [];
    public Dictionary<string, long> UnbilledUnitsByMonth { get; init; } = [];
    public List<string> Invoices { get; init; } = [];
    public HashSet<string> PastDueInvoices { get; init; } = [];

    public Standing Standing => this switch
    {
        { IsCancelled: true } => Standing.Cancelled,
        { PastDueInvoices.Count: > 0 } => Standing.PastDue,
        { IsInTrial: true } => Standing.Trial,
        _ => Standing.Active,
    };
}
