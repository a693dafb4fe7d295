using ActorPhysics.Entities;
using ActorPhysics.Entities.Jobs;
using ActorPhysics.Entities.Processes;

namespace ActorPhysics.Hosts.Tests.Entities.Processes;

internal sealed record IssueBill(string Card);

internal sealed record NewCard(string Card);

internal sealed record VoidBill;

internal sealed record Discount(int Cents);

internal sealed record NextNumber : IRequest<int>;

internal sealed record Collect(string Card, int Attempt) : IRequest<string>;

[OrderedIndex(nameof(Discounts))]
internal sealed class BillState : ProcessState
{
    public int Number { get; set; }

    [Indexed]
    public string Card { get; set; } = "";

    public string? ChargedCard { get; set; }

    public int Attempts { get; set; }

    public int Discounts { get; set; }

    public List<string> Late { get; } = [];
}

/// <summary>Takes a number, and charges a card twice at most, a day apart or as soon as there is a new one.</summary>
internal class Bill : Process<BillState>
{
    public void Handle(IssueBill issue)
    {
        MoveTo(TakeNumber);
        State = new BillState { Card = issue.Card };
    }

    public void Handle(NewCard change) => State.Card = change.Card;

    public void Handle(Discount discount) => State.Discounts += discount.Cents;

    public void Handle(VoidBill _) => MoveTo(Voided);

    public void Handle(Answer<Collect, string> late) => State.Late.Add(late.Reply ?? "failed");

    protected virtual Step Dun() =>
        State.Attempts == 2 ? GoTo(Voided) : When(HasNewCard, then: Charge).Or(After(TimeSpan.FromDays(1), then: Charge));

    protected Step Charge()
    {
        State.ChargedCard = State.Card;
        return Call("cards", new Collect(State.Card, ++State.Attempts), then: Charged).OverdueAfter(TimeSpan.Zero);
    }

    private bool HasNewCard() => State.Card != State.ChargedCard;

    private Step TakeNumber() => Ask<BillNumbers>("all", new NextNumber(), then: Numbered);

    private Step Numbered(Answer<NextNumber, int> answer)
    {
        State.Number = answer.Reply;
        return GoTo(Charge);
    }

    private Step Charged(Answer<Collect, string> answer) => GoTo(answer.Failure is null ? Paid : Dun);

    private Step Paid() => End();

    private Step Voided() => End();
}

/// <summary>A later build, with a condition and a step more.</summary>
internal sealed class NextBill : Bill
{
    protected override Step Dun() => When(IsGoodCard, then: Thank).Or(After(TimeSpan.FromDays(1), then: Thank));

    private bool IsGoodCard() => State.Card == "good";

    private Step Thank() => GoTo(Charge);
}

internal sealed class BillNumbersState
{
    public int Last { get; set; }
}

internal sealed class BillNumbers : Entity<BillNumbersState>
{
    public int Handle(NextNumber _) => ++State.Last;
}

/// <summary>Its message moves each receiver ahead in the index that selects it.</summary>
internal sealed class DiscountRun : BulkJob<BillState, Discount>
{
    protected override EntityQuery<BillState> Receivers(EntityClient entities, Discount message) => message.Cents switch
    {
        1 => entities.States<BillState>().Where(bill => bill.Discounts >= 0),
        10 => entities.States<BillState>().Where(bill => bill.Card == "even"),
        _ => entities.States<BillState>().Where(bill => bill.Discounts == 1).Scan(bill => bill.Card == "odd"),
    };
}
