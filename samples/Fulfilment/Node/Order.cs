using ActorPhysics.Entities.Processes;

namespace ActorPhysics.Samples.Fulfilment;

/// <summary>Reserves its lines, charges the card and waits for an approval. Then it ships, or undoes what it has done.</summary>
internal sealed class Order : Process<OrderState>
{
    private const int MaximumLines = 100;

    private static readonly TimeSpan ReservationTimeout = TimeSpan.FromMinutes(5);

    public void Handle(Place place)
    {
        Require(!Exists, "The order is already placed.");
        Require(place.Lines.Count is > 0 and <= MaximumLines, $"An order has 1 to {MaximumLines} lines.");
        Require(place.Lines.DistinctBy(line => line.Article).Count() == place.Lines.Count, "An article may be in one line only.");
        Require(place.ApprovalWindow > TimeSpan.Zero, "The approval window must be positive.");
        State = new OrderState
        {
            Tenant = Tenant.Current,
            Customer = place.Customer,
            Lines = place.Lines,
            Card = place.Card,
            ApprovalWindow = place.ApprovalWindow,
            PlacedAt = Now,
        };
        this.Record(new Placed(place.Customer));
        MoveTo(Reserving);
    }

    public void Handle(Answers<Reserve, long> prices)
    {
        if (prices.FirstOrDefault(price => price.Failure is not null)?.Failure is { } failure)
        {
            this.Record(new Cancelled(failure));
            MoveTo(Cancelled);
            return;
        }

        State.Cents = prices.Sum(price => price.Reply);
        State.IsReserved = true;
        this.Record(new Reserved(State.Cents));
    }

    public void Handle(LateAnswer<Reserve, long> _)
    {
        // The time-out has cancelled the order, which releases every article.
    }

    public void Handle(Approve _)
    {
        Require(State.Step == nameof(AwaitingApproval), "The order does not await an approval.");
        MoveTo(Shipped);
    }

    private static void Require(bool condition, string refusal)
    {
        if (!condition)
        {
            throw new RefusedException(refusal);
        }
    }

    /// <summary>A key that names the order is the same after a restore or a put-back.</summary>
    private CallOptions KeyFor(string payment) => new() { IdempotencyKey = $"{payment}:{Id}" };

    private Step Reserving()
    {
        this.AskAll<Article, Reserve>(State.Lines.Select(line => (Tenant.IdOf(line.Article), new Reserve(Id, line.Count))), ReservationTimeout);
        return When(IsReserved, then: Charging).OverdueAfter(ReservationTimeout);
    }

    private bool IsReserved() => State.IsReserved;

    private Step Charging() =>
        Call(Payments.Destination, new Charge(Id, State.Card, State.Cents), then: Charged, KeyFor("charge"));

    private Step Charged(Answer<Charge, Payment> charge)
    {
        if (charge.Failure is { } failure)
        {
            return charge.IsInDoubt ? Escalate(failure) : Cancel(charge.ErrorAs<CardError>()?.DeclineCode ?? failure);
        }

        State.PaymentId = charge.Reply!.PaymentId;
        this.Record(new Paid(State.PaymentId));
        return GoTo(AwaitingApproval);
    }

    private Step AwaitingApproval() => After(State.ApprovalWindow, then: Refunding);

    private Step Refunding()
    {
        this.Record(new ApprovalMissed());
        return Call(Payments.Destination, new Refund(State.PaymentId!), then: Refunded, KeyFor("refund"));
    }

    private Step Refunded(Answer<Refund, Payment> refund) => refund.Failure is null ? Cancel("not_approved") : Escalate(refund.Failure);

    private Step Shipped()
    {
        State.Lines.ForEach(line => Send<Article>(Tenant.IdOf(line.Article), new Ship(Id)));
        Send<Shop>(Tenant.ShopId, new CountSale(State.Cents));
        this.Record(new Shipped(State.Customer, State.Cents));
        return End();
    }

    private Step Cancelled()
    {
        State.Lines.ForEach(line => Send<Article>(Tenant.IdOf(line.Article), new Release(Id)));
        return End();
    }

    private Step Unresolved() => End();

    private Step Cancel(string reason)
    {
        this.Record(new Cancelled(reason));
        return GoTo(Cancelled);
    }

    private Step Escalate(string reason)
    {
        this.Record(new Escalated(reason));
        return GoTo(Unresolved);
    }
}
