namespace ActorPhysics.Samples.Billing;

// The next build gives the customer three more weeks before it writes an invoice off.
public sealed partial class Invoice
{
    private Step FinalNotice()
    {
        Call(Provider.Mails, new Mail(State.Customer, "Final notice"));
        return When(HasChanged, then: Decide).Or(After(settings.Day * 21, then: NoticeExpired));
    }

    // The first build lacks this method. So after a rollback, an invoice whose notice expires waits for this build to return.
    // It may get a new card or be voided meanwhile.
    private Step NoticeExpired() => GoTo(HasChanged() ? Decide : WrittenOff);
}
