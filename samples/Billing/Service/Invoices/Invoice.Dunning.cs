namespace ActorPhysics.Samples.Billing;

// An invoice takes a number and charges the card. After a decline it tries again in 1, 3 and 7 days, or as soon as it has a new card.
public sealed partial class Invoice
{
    private static readonly int[] WaitDays = [1, 3, 7];

    private Step TakeNumber() => Ask<NumberSeries>(State.Month[..4], new NextNumber(), then: Numbered);

    private Step Numbered(Answer<NextNumber, string> answer)
    {
        State.Number = answer.Reply;
        return GoTo(answer.Failure is null ? Decide : TakeNumber);
    }

    private Step Decide() => State switch
    {
        { IsVoided: true } => GoTo(State.Result == ChargeStatus.Succeeded ? Refund : Voided),
        { Result: ChargeStatus.Succeeded } or { Cents: 0 } => GoTo(Paid),
        { IsCardTried: false } => GoTo(Charge),
#if NEXT_BUILD
        _ => GoTo(State.Waits < WaitDays.Length ? PastDue : FinalNotice),
#else
        _ => GoTo(State.Waits < WaitDays.Length ? PastDue : WrittenOff),
#endif
    };

    private Step Charge()
    {
        State.BeginAttempt(Now);

        // The key names the invoice and the attempt, so it is the same after a restore or a put-back.
        var options = new CallOptions { IdempotencyKey = $"charge:{Reference}", Name = ChargeCall };
        return Call(Provider.Payments, new NewCharge(Reference, State.Card, State.Cents), then: Submitted, options);
    }

    private Step Submitted(Answer<NewCharge, ChargeReport> answer) => GoTo(answer.Failure is null || answer.IsInDoubt ? AwaitResult : Decide);

    private Step AwaitResult() => When(HasResult, then: Decide).Or(After(settings.PollInterval, then: Poll)).OverdueAfter(State.ResultDueAt - Now);

    private bool HasResult() => State.Result != ChargeStatus.Pending;

    private Step Poll() => Call(Provider.Lookups, new FindCharge(Reference), then: Polled);

    private Step Polled(Answer<FindCharge, ChargeReport> answer)
    {
        Handle(answer.Reply ?? new ChargeReport(Reference, ChargeStatus.Pending));
        return GoTo(AwaitResult);
    }

    private Step PastDue()
    {
        Send<Customer>(State.Customer, new InvoicePastDue(Id));
        return When(HasChanged, then: Decide).Or(After(settings.Day * WaitDays[State.Waits++], then: Charge));
    }

    private bool HasChanged() => !State.IsCardTried || State.IsVoided;

    private Step Refund() => Call(
        Provider.Payments, new NewRefund(Reference), then: Refunding, new() { IdempotencyKey = $"refund:{Reference}" });

    private Step Refunding(Answer<NewRefund, ChargeReport> answer) =>
        answer.Failure is null ? GoTo(Voided) : After(settings.Day, then: Refund).OverdueAfter(TimeSpan.Zero);

    private Step Paid() => Close(isWrittenOff: false);

    private Step Voided() => Close(isWrittenOff: false);

    private Step WrittenOff() => Close(isWrittenOff: true);

    private Step Close(bool isWrittenOff)
    {
        Send<Customer>(State.Customer, new InvoiceClosed(Id, isWrittenOff));
        return End();
    }
}
