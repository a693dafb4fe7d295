namespace ActorPhysics.Samples.Billing;

public sealed record Line(string Month, string Plan, string Description, long Cents);

[OrderedIndex(nameof(Month), nameof(Step))]
public sealed class InvoiceState : ProcessState
{
    public string Customer { get; init; } = "";
    public string Month { get; init; } = "";
    public List<Line> Lines { get; init; } = [];
    public string? Number { get; set; }
    public string Addressee { get; set; } = "";
    public string Card { get; set; } = "";
    public bool IsCardTried { get; set; }
    public bool IsVoided { get; set; }
    public int Attempts { get; set; }

    /// <summary>How many of the waits between attempts have begun.</summary>
    public int Waits { get; set; }

    /// <summary>The result of the latest attempt.</summary>
    public ChargeStatus Result { get; set; }
    public DateTimeOffset ResultDueAt { get; set; }

    public long Cents => Lines.Sum(line => line.Cents);

    public void BeginAttempt(DateTimeOffset now)
    {
        Attempts++;
        IsCardTried = true;
        Result = ChargeStatus.Pending;
        ResultDueAt = now.AddHours(2);
    }
}
