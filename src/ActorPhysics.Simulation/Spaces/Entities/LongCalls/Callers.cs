using ActorPhysics.Entities;
using ActorPhysics.Entities.Processes;

namespace ActorPhysics.Simulation.Spaces.Entities.LongCalls;

/// <summary>A call to the provider. The reply is the number of a <see cref="Booking"/>.</summary>
/// <param name="Tenant">Null unless the destination has a limit. A key would make a new shard raise its version first.</param>
/// <param name="Batch">Empty for a call of a <see cref="Buyer"/>.</param>
internal sealed record Purchase(string Id, string Destination, string? Tenant, string Batch = "", int AtOnce = 0) : IRequest<int>;

/// <summary>An answer as its entity got it.</summary>
/// <param name="Booking">0 for a failure.</param>
internal sealed record Bill(string Purchase, int Booking, bool IsInDoubt)
{
    public static Bill Of(Answer<Purchase, int> answer) => new(answer.Request.Id, answer.Reply, answer.IsInDoubt);
}

internal sealed record Buy(Purchase Purchase, bool IsUnordered, int? DeadlineMs);

internal sealed record CancelPurchase(string Id);

internal sealed class BuyerState
{
    public List<string> Purchases { get; } = [];

    public List<Bill> Bills { get; } = [];
}

internal sealed class Buyer : Entity<BuyerState>
{
    public void Handle(Buy buy)
    {
        State.Purchases.Add(buy.Purchase.Id);
        Call(buy.Purchase.Destination, buy.Purchase, new CallOptions
        {
            Name = buy.Purchase.Id,
            LimitKey = buy.Purchase.Tenant,
            IsUnordered = buy.IsUnordered,
            Deadline = buy.DeadlineMs is { } left ? Now.AddMilliseconds(left) : null,
        });
    }

    public void Handle(CancelPurchase cancel) => CancelCall(cancel.Id);

    public void Handle(Answer<Purchase, int> answer) => State.Bills.Add(Bill.Of(answer));
}

internal enum BatchKind
{
    Calls,
    Children,
    ChildrenFromList,
}

internal sealed record BeginBatch(BatchKind Kind, List<Purchase> Purchases);

internal sealed record AbandonBatch;

internal sealed class BatchState : ProcessState
{
    public BatchKind Kind { get; set; }

    public List<Purchase> Purchases { get; set; } = [];

    public List<Bill> Bills { get; } = [];

    /// <summary>How many bills it had each time that it went on.</summary>
    public List<int> Joins { get; } = [];

    public bool IsAbandoned { get; set; }
}

/// <summary>A process that waits for several purchases, which it makes itself or through children.</summary>
internal sealed class BatchBuyer : Process<BatchState>
{
    private DurableList<BuyItem> Items => ListOf<BuyItem>("items");

    public void Handle(BeginBatch begin)
    {
        State.Kind = begin.Kind;
        State.Purchases = begin.Purchases;
        begin.Purchases.ForEach(purchase => Items.Add(new BuyItem(purchase)));
        MoveTo(BuyAll);
    }

    public void Handle(AbandonBatch _)
    {
        if (Exists && !State.HasEnded)
        {
            MoveTo(Abandon);
        }
    }

    private Step BuyAll()
    {
        (_, string destination, string? tenant, _, int atOnce) = State.Purchases[0];
        Step all = State.Kind switch
        {
            BatchKind.Calls => CallAll(destination, State.Purchases, then: Called, atOnce: atOnce, options: new CallOptions { LimitKey = tenant }),
            BatchKind.Children => RunAll<ItemBuyer>(State.Purchases.Select(purchase => new BuyItem(purchase)), then: Ran, atOnce: atOnce),
            _ => RunAll<ItemBuyer>(Items, then: Join, each: Keep, atOnce),
        };
        return all.CancelOnLeave(dropLateAnswers: true);
    }

    private Step Called(Answers<Purchase, int> answers)
    {
        State.Bills.AddRange(answers.Select(Bill.Of));
        return GoTo(Join);
    }

    private Step Ran(Answers<BuyItem, Bill> answers)
    {
        answers.ToList().ForEach(Keep);
        return GoTo(Join);
    }

    private void Keep(Answer<BuyItem, Bill> answer) => State.Bills.Add(answer.Reply ?? new Bill($"({answer.Failure})", 0, answer.IsInDoubt));

    private Step Join()
    {
        State.Joins.Add(State.Bills.Count);
        return End();
    }

    private Step Abandon()
    {
        State.IsAbandoned = true;
        return End();
    }
}

internal sealed record BuyItem(Purchase Purchase) : IRequest<Bill>;

internal sealed class ItemState : ProcessState
{
    public List<string> Purchases { get; } = [];

    public List<Bill> Bills { get; } = [];
}

internal sealed class ItemBuyer : Process<ItemState>
{
    public Step Start(BuyItem item)
    {
        State.Purchases.Add(item.Purchase.Id);
        return Call(item.Purchase.Destination, item.Purchase, then: Bought, new CallOptions { LimitKey = item.Purchase.Tenant });
    }

    public void Handle(Answer<Purchase, int> late) => State.Bills.Add(Bill.Of(late));

    private Step Bought(Answer<Purchase, int> answer)
    {
        State.Bills.Add(Bill.Of(answer));
        return EndWith(Bill.Of(answer));
    }
}
