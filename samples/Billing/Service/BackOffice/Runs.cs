namespace ActorPhysics.Samples.Billing;

/// <summary>Bills a month to every customer. The schedule starts it when the month has ended, and an operator may do so earlier.</summary>
public sealed class InvoiceRun : BulkJob<CustomerState, BillMonth>
{
    public const string Type = "invoice-run";

    public static (string Id, object Message) ForMonthBefore(DateTimeOffset time)
    {
        string month = Months.Of(time.AddMonths(-1));
        return ($"scheduled-{month}", new StartJob<BillMonth>(new(month)));
    }

    protected override EntityQuery<CustomerState> Receivers(EntityClient entities, BillMonth message)
    {
        Refuse.If(Months.StartOf(message.Month) > Now.AddMonths(3), "A month can be billed at most three months in advance.");
        return entities.States<CustomerState>().Scan(_ => true);
    }
}

/// <summary>Gives a credit to every customer, as after an outage.</summary>
public sealed class CreditRun : BulkJob<CustomerState, AddCredit>
{
    public const string Type = "credit-run";

    protected override EntityQuery<CustomerState> Receivers(EntityClient entities, AddCredit message) =>
        entities.States<CustomerState>().Scan(_ => true);
}
