namespace ActorPhysics.Samples.Fulfilment;

internal sealed record EndApprovalWindow;

/// <summary>Reserves its lines, charges the card and waits for an approval. Then it ships, or undoes what it has done.</summary>
internal sealed class Order : Entity<OrderState>
{
    private const int MaximumLines = 100;
    private const string ApprovalTimer = "approval";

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
        this.AskAll<Article, Reserve>(place.Lines.Select(line => (Tenant.IdOf(line.Article), new Reserve(Id, line.Count))), ReservationTimeout);
        Enter(Stage.Reserving, new Placed(place.Customer));
    }

    public void Handle(Answers<Reserve, long> prices)
    {
        if (prices.FirstOrDefault(price => price.Failure is not null)?.Failure is { } failure)
        {
            Cancel(failure);
            return;
        }

        State.Cents = prices.Sum(price => price.Reply);
        Call(Payments.Destination, new Charge(Id, State.Card, State.Cents));
        Enter(Stage.Charging, new Reserved(State.Cents));
    }

    public void Handle(Answer<Charge, Payment> charge)
    {
        if (charge.Failure is null)
        {
            State.PaymentId = charge.Reply!.PaymentId;
            SetTimer(ApprovalTimer, State.ApprovalWindow, new EndApprovalWindow());
            Enter(Stage.AwaitingApproval, new Paid(State.PaymentId));
        }
        else if (charge.IsInDoubt)
        {
            Enter(Stage.Unresolved, new Escalated(charge.Failure));
        }
        else
        {
            Cancel(charge.ErrorAs<CardError>()?.DeclineCode ?? charge.Failure);
        }
    }

    public void Handle(Approve _)
    {
        Require(State.Stage == Stage.AwaitingApproval, "The order does not await an approval.");
        CancelTimer(ApprovalTimer);
        State.Lines.ForEach(line => Send<Article>(Tenant.IdOf(line.Article), new Ship(Id)));
        Send<Shop>(Tenant.ShopId, new CountSale(State.Cents));
        Enter(Stage.Shipped, new Shipped(State.Customer, State.Cents));
    }

    public void Handle(EndApprovalWindow _)
    {
        Call(Payments.Destination, new Refund(State.PaymentId!));
        Enter(Stage.Refunding, new ApprovalMissed());
    }

    public void Handle(Answer<Refund, Payment> refund)
    {
        if (refund.Failure is null)
        {
            Cancel("not_approved");
        }
        else
        {
            Enter(Stage.Unresolved, new Escalated(refund.Failure));
        }
    }

    private static void Require(bool condition, string refusal)
    {
        if (!condition)
        {
            throw new RefusedException(refusal);
        }
    }

    private void Cancel(string reason)
    {
        State.Lines.ForEach(line => Send<Article>(Tenant.IdOf(line.Article), new Release(Id)));
        Enter(Stage.Cancelled, new Cancelled(reason));
    }

    private void Enter(Stage stage, IOrderEvent happened)
    {
        State.Stage = stage;
        State.WaitingSince = stage is Stage.Shipped or Stage.Cancelled ? null : Now;
        this.Record(happened);
    }
}
