namespace ActorPhysics.Samples.Fulfilment;

/// <summary>The reply is the price of that many, in cents.</summary>
internal sealed record Reserve(string Order, uint Count) : IRequest<long>;

internal sealed record Release(string Order);

internal sealed record Ship(string Order);

internal sealed class Article : Entity<ArticleState>
{
    public void Handle(Restock restock)
    {
        State.Free += restock.Count;
        State.PriceCents = restock.PriceCents;
    }

    public long Handle(Reserve reserve)
    {
        if (reserve.Count > State.Free)
        {
            throw new RefusedException("sold_out");
        }

        State.Free -= reserve.Count;
        State.Reserved.Add(reserve.Order, reserve.Count);
        return reserve.Count * State.PriceCents;
    }

    public void Handle(Release release) => State.Free += TakeReservation(release.Order);

    public void Handle(Ship ship) => State.Shipped += TakeReservation(ship.Order);

    private long TakeReservation(string order) => State.Reserved.Remove(order, out long count) ? count : 0;
}
