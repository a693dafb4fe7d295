namespace ActorPhysics.Samples.Billing;

public sealed record IssueInvoice(string Customer, string Addressee, string Card, string Month, List<Line> Lines);

public sealed record BookTransfer;

public sealed record VoidInvoice;

/// <summary>What can happen to an invoice at any time. Its steps are in Invoice.Dunning.cs.</summary>
public sealed partial class Invoice(Settings settings) : Process<InvoiceState>
{
    private const string ChargeCall = "charge";

    /// <summary>The provider's name for the latest attempt.</summary>
    private string Reference => $"{State.Attempts}:{Id}";

    private bool IsCharging => State.Step is nameof(TakeNumber) or nameof(Charge) or nameof(AwaitResult) or nameof(Poll);

    public static string IdIn(string reference) => reference.Split(':', 2)[^1];

    public void Handle(IssueInvoice issue)
    {
        Refuse.If(Exists, "The invoice is issued already.");
        State = new() { Customer = issue.Customer, Addressee = issue.Addressee, Card = issue.Card, Month = issue.Month, Lines = issue.Lines };
        MoveTo(TakeNumber);
    }

    public void Handle(ChargeReport report)
    {
        if (Exists && report.Reference == Reference && !HasResult())
        {
            State.Result = report.Status;
        }
    }

    public void Handle(ReplaceCard replace)
    {
        if (!State.HasEnded)
        {
            State.Card = replace.Card;
            State.IsCardTried = false;
        }
    }

    public void Handle(BookTransfer _)
    {
        Refuse.If(!Exists || IsCharging || State.IsVoided || State.Step == nameof(Paid), "The invoice is not past due.");
        MoveTo(Paid);
    }

    /// <summary>A charge that is under way is followed to its result, so that it can be refunded.</summary>
    public void Handle(VoidInvoice _)
    {
        Refuse.If(!Exists || State.HasEnded, "Only an open invoice can be voided.");
        State.IsVoided = true;
        CancelCall(ChargeCall);
    }

    /// <summary>The number and the amounts stay for the accounts.</summary>
    public void Handle(ErasePerson _)
    {
        State.Addressee = "";
        State.Card = "";
        if (!State.HasEnded)
        {
            Handle(new VoidInvoice());
        }
    }
}
