using ActorPhysics.Entities;
using ActorPhysics.Entities.Processes;

namespace ActorPhysics.Simulation.Spaces.Entities.Rewinds;

internal sealed record Carry(Order Order) : IRequest<bool>;

internal sealed class CourierState : ProcessState
{
    public Order? Order { get; set; }
}

/// <summary>Takes an order's money, and has a child of its own type deliver it.</summary>
internal sealed class Courier : Process<CourierState>
{
    public const string Name = "courier";

    private Order Order => State.Order!;

    public void Handle(Due due)
    {
        State.Order = due.Order;
        MoveTo(Take);
    }

    private Step Take() => Ask<Purse>(Order.From, new Debit(Order), then: Taken);

    private Step Taken(Answer<Debit, int> _) => Run<Courier>(new Carry(Order), then: Carried);

    private Step Carried(Answer<Carry, bool> answer)
    {
        Send<Purse>(Order.Via, new Delivered(Order.Number, answer.Failure is not null));
        return End();
    }

    private Step Start(Carry carry)
    {
        State.Order = carry.Order;
        return After(TimeSpan.FromMilliseconds(Order.DelayMs / 4), then: Deliver);
    }

    private Step Deliver()
    {
        Send<Purse>(Order.To, new Credit(Order, IsPassing: false));
        return EndWith(true);
    }
}

internal sealed record Delivered(int Order, bool HasFailed);
