using ActorPhysics.Entities.Processes;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>Two builds of a loan that pays a rate each month, or when it is asked to.</summary>
public static class MonthlyLoans
{
    /// <summary>What a faulty build does after each rate.</summary>
    public enum Flaw
    {
        None,
        Hurries,
        TakesDetour,
    }

    internal sealed record Open(int Rates);

    internal sealed record Break(Flaw Flaw);

    internal sealed record PayEarly(int Rates = 1);

    internal sealed record Suspend;

    internal sealed record Rate;

    internal sealed class WalletState
    {
        public int Rates { get; set; }
    }

    internal sealed class Wallet : Entity<WalletState>
    {
        public void Handle(Rate _) => State.Rates++;
    }

    internal sealed class MonthlyState : ProcessState
    {
        public int Left { get; set; }

        public int Asked { get; set; }

        public Flaw Flaw { get; set; }
    }

    internal sealed class MonthlyLoan : Process<MonthlyState>
    {
        public void Handle(Open open)
        {
            State.Left = open.Rates;
            MoveTo(CoolOff);
        }

        public void Handle(PayEarly early) => State.Asked += early.Rates;

        public void Handle(Break broken) => State.Flaw = broken.Flaw;

        public void Handle(Suspend _) => MoveTo(Suspended);

        public void Handle(Loans.Note note) => this.Record(note);

        private bool IsAsked() => State.Asked > 0;

        private Step CoolOff() => After(TimeSpan.FromHours(1), then: AwaitRate);

        private Step Suspended() => When(IsAsked, then: AwaitRate);

        private Step AwaitRate() => When(IsAsked, then: Pay).Or(After(TimeSpan.FromDays(30), then: Pay));

        private Step Pay()
        {
            Send<Wallet>("a", new Rate());
            Call("mail", new Rate());
            Call("cards", new Loans.PayInvoice($"{State.Left}"));
            State.Asked = Math.Max(0, State.Asked - 1);
            if (--State.Left > 0)
            {
                return State.Flaw switch
                {
                    Flaw.Hurries => After(TimeSpan.FromHours(1), then: Pay),
                    Flaw.TakesDetour => After(TimeSpan.FromSeconds(1), then: AwaitRate),
                    _ => GoTo(AwaitRate),
                };
            }

            Delete();
            return End();
        }
    }

    internal sealed class RenamedLoan : Process<MonthlyState>
    {
        public void Handle(PayEarly early) => State.Asked += early.Rates;

        private bool IsAsked() => State.Asked > 0;

        private Step AwaitRate() => GoTo(AwaitInstalment);

        private Step Pay() => GoTo(PayInstalment);

        private Step AwaitInstalment() => When(IsAsked, then: PayInstalment).Or(After(TimeSpan.FromDays(30), then: PayInstalment));

        private Step PayInstalment()
        {
            Send<Wallet>("a", new Rate());
            State.Asked = Math.Max(0, State.Asked - 1);
            return GoTo(AwaitInstalment);
        }
    }
}
