namespace ActorPhysics.Samples.Billing;

/// <summary>Collects the fees and the usage of one subscription, and turns each month's into an invoice.</summary>
public sealed class Customer : Entity<CustomerState>
{
    private DurableMap<uint> Readings => MapOf<uint>("readings");

    public void Handle(Subscribe subscribe)
    {
        Refuse.If(Exists, "The id is taken.");
        State = new CustomerState
        {
            Name = subscribe.Name,
            LowerCaseName = subscribe.Name.ToLowerInvariant(),
            Email = subscribe.Email.ToLowerInvariant(),
            Country = subscribe.Country,
            Plan = Plan.Named(subscribe.Plan).Name,
            Card = subscribe.Card,
            IsInTrial = subscribe.TrialDays > 0,
            AccruedUntil = Now.AddDays(subscribe.TrialDays),
        };
        SetTimerAt("trial", State.AccruedUntil, new TrialEnded());
    }

    public void Handle(TrialEnded _) => State.IsInTrial = false;

    public void Handle(SwitchPlan change)
    {
        RefuseUnlessSubscribed();
        AccrueFees(until: Now);
        State.Plan = Plan.Named(change.Plan).Name;
    }

    public void Handle(ReplaceCard replace)
    {
        RefuseUnlessSubscribed();
        State.Card = replace.Card;
        State.Invoices.ForEach(invoice => Send<Invoice>(invoice, replace));
    }

    public async Task HandleAsync(ReportUsage usage)
    {
        RefuseUnlessSubscribed();
        if (!State.IsInTrial && !await Readings.ContainsKeyAsync(usage.ReadingId))
        {
            // If this month was billed in advance, the units go to the first one that is still open.
            string month = Months.Of(Now > State.AccruedUntil ? Now : State.AccruedUntil);
            State.UnbilledUnitsByMonth[month] = State.UnbilledUnitsByMonth.GetValueOrDefault(month) + usage.Units;
        }

        Readings.Set(usage.ReadingId, usage.Units);
    }

    // A customer can be erased after a job has selected it, or while an invoice's message is on its way.
    public void Handle(AddCredit credit)
    {
        if (Exists)
        {
            State.CreditCents += credit.Cents;
        }
    }

    public void Handle(BillMonth bill)
    {
        if (Exists && TakeLines(bill.Month) is { Count: > 0 } lines)
        {
            string invoice = $"{Id}.{bill.Month}";
            State.Invoices.Add(invoice);
            Send<Invoice>(invoice, new IssueInvoice(Id, State.Name, State.Card, bill.Month, lines));
        }
    }

    public void Handle(InvoicePastDue pastDue)
    {
        if (State.Invoices.Contains(pastDue.Invoice))
        {
            State.PastDueInvoices.Add(pastDue.Invoice);
        }
    }

    public void Handle(InvoiceClosed closed)
    {
        bool wasPastDue = State.PastDueInvoices.Remove(closed.Invoice);
        if (wasPastDue && closed.IsWrittenOff && !State.IsCancelled)
        {
            Handle(new CancelSubscription());
        }
    }

    public void Handle(CancelSubscription _)
    {
        RefuseUnlessSubscribed();
        AccrueFees(until: Now);
        State.IsCancelled = true;
        Call(Provider.Mails, new Mail(Id, "Your subscription has ended"));
    }

    public void Handle(ErasePerson erase)
    {
        State.Invoices.ForEach(invoice => Send<Invoice>(invoice, erase));
        this.Erase();
    }

    private void RefuseUnlessSubscribed() => Refuse.If(!Exists || State.IsCancelled, "The customer has no subscription.");

    private void AccrueFees(DateTimeOffset until)
    {
        while (!State.IsCancelled && State.AccruedUntil < until)
        {
            DateTimeOffset endOfMonth = Months.EndOf(Months.Of(State.AccruedUntil));
            DateTimeOffset end = until < endOfMonth ? until : endOfMonth;
            State.UnbilledFees.Add(Plan.Named(State.Plan).Fee(State.AccruedUntil, end));
            State.AccruedUntil = end;
        }
    }

    /// <summary>Removes what it returns from the state, so a second run for the month finds nothing to bill.</summary>
    private List<Line> TakeLines(string month)
    {
        AccrueFees(until: Months.EndOf(month));
        List<Line> lines = State.UnbilledFees.FindAll(fee => fee.Month == month);
        State.UnbilledFees.RemoveAll(lines.Contains);
        if (State.UnbilledUnitsByMonth.Remove(month, out long units))
        {
            lines.Add(Plan.Named(State.Plan).Usage(month, units));
        }

        long usedCredit = Math.Min(lines.Sum(line => line.Cents), State.CreditCents);
        if (usedCredit > 0)
        {
            State.CreditCents -= usedCredit;
            lines.Add(new Line(month, State.Plan, "Credit", -usedCredit));
        }

        return lines;
    }
}
