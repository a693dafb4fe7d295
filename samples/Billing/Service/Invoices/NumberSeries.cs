namespace ActorPhysics.Samples.Billing;

public sealed record NextNumber : IRequest<string>;

public sealed class NumberSeriesState
{
    public int Issued { get; set; }
}

/// <summary>Numbers the invoices of the year that is its id. A step's question never loses its answer, so the numbers have no gaps.</summary>
public sealed class NumberSeries : Entity<NumberSeriesState>
{
    public string Handle(NextNumber _) => $"{Id}/{++State.Issued}";
}
