using ActorPhysics.Entities.Processes;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>A process whose charges come about in many ways, and its messages.</summary>
internal static class Loans
{
    internal sealed record Open(bool HasDelay);

    internal sealed record Postpone;

    internal sealed record OfferRates;

    internal sealed record Collect;

    internal sealed record Sign;

    internal sealed record Confirm;

    internal sealed record Note;

    internal sealed record Pay(string What);

    internal sealed record PayAll(string Invoices);

    internal sealed record PayEach(string Invoices);

    internal sealed record Compare;

    internal sealed record Quote : IRequest<int>;

    internal sealed record PayInvoice(string Invoice) : IHasSubject
    {
        string IHasSubject.Subject => Invoice;
    }

    internal sealed class LoanState : ProcessState
    {
        public bool IsSigned { get; set; }

        public bool IsConfirmed { get; set; }

        public int Notes { get; set; }

        public int Rounds { get; set; }
    }

    internal class EarlierLoan : Process<LoanState>
    {
        public void Handle(Sign _) => State.IsSigned = true;

        public void Handle(Confirm _) => State.IsConfirmed = true;

        public void Handle(Note _) => State.Notes++;

        protected bool IsAgreed() => State.IsSigned && State.IsConfirmed;

        protected Step Closed() => End();
    }

    internal sealed class Loan : EarlierLoan
    {
        public void Handle(Open open) => MoveTo(open.HasDelay ? WaitAnHour : Wait);

        public void Handle(Pay pay) => Call("cards", pay);

        public void Handle(PayAll all) => all.Invoices.ToList().ForEach(invoice => Call("cards", new PayInvoice($"{invoice}")));

        public void Handle(PayEach each) => each.Invoices.ToList().ForEach(invoice => Call("cards", new Pay($"{invoice}")));

        public void Handle(Compare _) => MoveTo(AskBanks);

        public void Handle(Postpone _) => MoveTo(Sleep);

        public void Handle(OfferRates _) => MoveTo(Offer);

        private Step Offer() => When(IsAgreed, then: ChargeRates).Or(After(TimeSpan.FromHours(1), then: ChargeRates));

        private Step ChargeRates()
        {
            Handle(new PayEach("ab"));
            return GoTo(Closed);
        }

        public void Handle(Collect _) => MoveTo(Gather);

        private bool HasNotes() => State.Notes > 0;

        private Step Gather() => When(HasNotes, then: ChargeNotes).Or(After(TimeSpan.FromHours(1), then: ChargeNotes));

        private Step ChargeNotes()
        {
            Call("cards", new Pay($"round {++State.Rounds}"));
            State.Notes = 0;
            return State.Rounds < 3 ? GoTo(Gather) : End();
        }

        private Step Sleep() => After(TimeSpan.FromHours(1), then: Charge);

        private Step AskBanks() => Call("east", new Quote(), then: Quoted).Or(Call("west", new Quote(), then: Quoted));

        private Step Quoted(Answer<Quote, int> _) => GoTo(Charge);

        private Step Wait() => When(IsAgreed, then: Charge);

        private Step WaitAnHour() => When(IsAgreed, then: Charge).Or(After(TimeSpan.FromHours(1), then: Charge));

        private Step Charge()
        {
            Call("cards", new Pay("rate"));
            return GoTo(Closed);
        }
    }
}
