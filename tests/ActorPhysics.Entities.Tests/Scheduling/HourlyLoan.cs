namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>Bills each hour by a timer, and numbers its bills by a counter or by the clock.</summary>
public sealed class HourlyLoan : Entity<HourlyLoan.Books>
{
    public enum Kind
    {
        Periodic,
        Cron,

        /// <summary>A timer that fires once, and sets the next.</summary>
        Chain,

        /// <summary>Each firing sets its periodic timer again.</summary>
        RenewedPeriodic,
        RenewedCron,
    }

    public enum Detour
    {
        None,
        Message,
        OtherEntity,
        Timer,
    }

    public void Handle(Terms terms)
    {
        TimeSpan hour = TimeSpan.FromHours(1);
        object due = terms.IsDeclared ? new Poll() : new Due(terms);
        if (terms.StartsLater)
        {
            SetTimer("start", TimeSpan.FromMinutes(10), terms with { StartsLater = false });
        }
        else if (terms.Kind is Kind.Cron or Kind.RenewedCron)
        {
            SetCronTimer("bill", terms.Cron, "UTC", due);
        }
        else
        {
            SetTimer("bill", hour, due, period: terms.Kind == Kind.Chain ? null : hour);
        }
    }

    public void Handle(Due due)
    {
        Terms terms = due.Terms;
        var bill = new Bill(terms.ByClock ? (int)(Now.ToUnixTimeSeconds() / 3600) : ++State.Bills, terms.HasSubject);
        switch (terms.Detour)
        {
            case Detour.Message or Detour.OtherEntity:
                Send<HourlyLoan>(terms.Detour == Detour.Message ? Id : "b", bill);
                break;
            case Detour.Timer:
                SetTimer("charge", TimeSpan.FromMinutes(1), bill);
                break;
            default:
                Handle(bill);
                break;
        }

        if (terms.Kind >= Kind.Chain)
        {
            Handle(terms);
        }
    }

    public void Handle(Stop stop)
    {
        CancelTimer("bill");
        if (stop.Next is { } terms)
        {
            Handle(terms);
        }
    }

    public void Handle(Rename rename)
    {
        SetTimer("renamed", TimeSpan.FromHours(1), new Due(rename.Terms), period: TimeSpan.FromHours(1));
        CancelTimer("bill");
    }

    public void Handle(Bill bill) => Call("cards", bill.HasSubject ? new Interest(bill.Number) : new Fee(bill.Number));

    public void Handle(Poll _) => Call("cards", new Fee(0));

    public void Handle(Answer<Fee, string> _) => State.Paid++;

    public void Handle(Answer<Interest, string> _) => State.Paid++;

    public sealed record Terms(Kind Kind, bool HasSubject = false, bool ByClock = false, Detour Detour = Detour.None)
    {
        public bool IsDeclared { get; init; }

        public bool StartsLater { get; init; }

        public string Cron { get; init; } = "0 * * * *";
    }

    public sealed record Due(Terms Terms);

    public sealed record Rename(Terms Terms);

    public sealed record Stop(Terms? Next);

    [MaySkipPeriods]
    public sealed record Poll;

    public sealed record Bill(int Number, bool HasSubject);

    [MayBeLostOnErasure]
    public sealed record Fee(int Number) : IRequest<string>;

    public sealed record Interest(int Number) : IRequest<string>, IHasSubject
    {
        string IHasSubject.Subject => $"{Number}";
    }

    public sealed class Books
    {
        public int Bills { get; set; }

        public int Paid { get; set; }
    }
}
