using ActorPhysics.Entities;

namespace ActorPhysics.Samples.Reservations;

internal sealed record Open(byte Seats, uint Cents, uint HoldSeconds);
internal sealed record Sold;
internal sealed record Hold(string Customer);
internal sealed record Release;
internal sealed record Buy(string Customer) : IRequest<uint>;
internal sealed record PayByCard(string Customer, string Card);
internal sealed record Charge(string Seat, string Card, uint Cents) : IRequest<string>;

internal sealed class ShowState { public int Unsold { get; set; } }

internal sealed class Show : Entity<ShowState>
{
    public void Handle(Open open)
    {
        State.Unsold = Exists ? throw new RefusedException("The show is open already.") : open.Seats;
        Enumerable.Range(1, open.Seats).ToList().ForEach(seat => Send<Seat>($"{Id}/{seat}", open));
    }

    public void Handle(Sold _) => State.Unsold--;
}

internal sealed class SeatState
{
    public Open? Terms { get; set; }
    public string Status { get; set; } = "closed";
    [Indexed] public string? Customer { get; set; }
}

internal sealed class Seat : Entity<SeatState>
{
    public void Handle(Open open) => State = new SeatState { Terms = open, Status = "free" };
    public void Handle(Release _) => Handle(State.Terms!);
    public uint Handle(Buy buy) => Sell(EndHold(buy.Customer));
    public void Handle(PayByCard pay) => Call("cards", new Charge(Id, pay.Card, EndHold(pay.Customer)));

    public void Handle(Hold hold)
    {
        (State.Status, State.Customer) = State.Status == "free" ? ("held", hold.Customer) : throw new RefusedException($"The seat is {State.Status}.");
        SetTimer("hold", TimeSpan.FromSeconds(State.Terms!.HoldSeconds), new Release());
    }

    public void Handle(Answer<Charge, string> payment)
    {
        if (payment.Failure is null) Sell(payment.Request.Cents);
        else if (!payment.IsInDoubt) Handle(new Release());
    }

    private uint EndHold(string customer)
    {
        State.Status = State.Status == "held" && State.Customer == customer ? "paying" : throw new RefusedException("You do not hold this seat.");
        CancelTimer("hold");
        return State.Terms!.Cents;
    }

    private uint Sell(uint cents)
    {
        State.Status = "sold";
        Send<Show>(Id.Split('/')[0], new Sold());
        return cents;
    }
}
