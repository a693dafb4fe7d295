namespace ActorPhysics.Samples.Fulfilment;

internal sealed record CountSale(long Cents);

internal sealed record CloseMonth;

/// <summary>The sales of the present month.</summary>
internal sealed class ShopState
{
    public int Orders { get; set; }
    public long Cents { get; set; }
}

/// <summary>A tenant's books, which a monthly job closes.</summary>
internal sealed class Shop : Entity<ShopState>
{
    public void Handle(Open open) => SetCronTimer("closing", open.Closing, "UTC", new CloseMonth());

    public void Handle(CountSale sale)
    {
        State.Orders++;
        State.Cents += sale.Cents;
    }

    public void Handle(CloseMonth _)
    {
        this.Record(new MonthClosed(State.Orders, State.Cents));
        State = new ShopState();
    }
}
