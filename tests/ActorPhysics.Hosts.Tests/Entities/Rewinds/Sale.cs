using ActorPhysics.Entities;
using ActorPhysics.Entities.Processes;

namespace ActorPhysics.Hosts.Tests.Entities.Rewinds;

internal enum SaleKind
{
    /// <summary>One call, whose time-out is over at once.</summary>
    Impatient,

    /// <summary>A delay, and then three children. Each moves money from the purse a to b, around a call.</summary>
    ByChildren,

    /// <summary>Several calls with one key of the application.</summary>
    SharedKey,
}

internal sealed record Open(SaleKind Kind);

internal sealed record PayOut(string Sale, long Cents) : IRequest<long>;

internal sealed class SaleState : ProcessState
{
    public long Paid { get; set; }
}

internal sealed class Sale : Process<SaleState>
{
    public void Handle(Open open) => MoveTo(open.Kind switch
    {
        SaleKind.Impatient => Collect,
        SaleKind.ByChildren => AwaitPayday,
        _ => CollectAll,
    });

    public void Handle(Answer<Charge, string> _) => State.Paid = -1;

    private Step Collect() => Call(Bank.Cards, new Charge(Id, "sale"), then: Collected)
        .Or(After(TimeSpan.FromMilliseconds(1), then: TimedOut));

    private Step Collected(Answer<Charge, string> _) => End();

    private Step TimedOut() => End();

    private Step CollectAll() => CallAll(
        Bank.Cards,
        [new Charge(Id, "first"), new Charge(Id, "second")],
        then: CollectedAll,
        options: new CallOptions { IdempotencyKey = Id });

    private Step CollectedAll(Answers<Charge, string> _) => End();

    private Step AwaitPayday() => After(TimeSpan.FromMilliseconds(1), then: PayAll);

    private Step PayAll() =>
        RunAll<Payout>(Enumerable.Range(1, 3).Select(cents => new PayOut(Id, cents)), then: PaidAll);

    private Step PaidAll(Answers<PayOut, long> payouts)
    {
        State.Paid = payouts.Sum(each => each.Reply);
        return End();
    }
}

internal sealed class PayoutState : ProcessState
{
    public PayOut? Terms { get; set; }
}

internal sealed class Payout : Process<PayoutState>
{
    private PayOut Terms => State.Terms!;

    private Step Start(PayOut terms)
    {
        State.Terms = terms;
        Send<Purse>(Market.IdBeside(terms.Sale, "a"), new Deposit(-terms.Cents));
        return Call(Bank.Cards, new Charge(terms.Sale, $"payout {terms.Cents}"), then: Cleared);
    }

    private Step Cleared(Answer<Charge, string> _)
    {
        Send<Purse>(Market.IdBeside(Terms.Sale, "b"), new Deposit(Terms.Cents));
        return EndWith(Terms.Cents);
    }
}
