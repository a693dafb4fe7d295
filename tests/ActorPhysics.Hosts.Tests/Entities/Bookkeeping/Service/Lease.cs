using ActorPhysics.Entities;

namespace ActorPhysics.Hosts.Tests.Entities.Bookkeeping;

public sealed record SignLease(int Rents, TimeSpan Period);

public sealed record RentDue(SignLease Terms);

public sealed record MoveIn;

public sealed record PayRent;

public sealed class LeaseState
{
    public int Rents { get; set; }

    public int Demanded { get; set; }
}

/// <summary>Has the tenant with its id pay, from a chain of timers. Both sides of these messages are put back.</summary>
public sealed class Lease : Entity<LeaseState>
{
    public void Handle(SignLease terms)
    {
        State.Rents = terms.Rents;
        if (State.Demanded < terms.Rents)
        {
            SetTimer("rent", terms.Period, new RentDue(terms));
        }
    }

    public void Handle(RentDue due)
    {
        State.Demanded++;
        Send<Tenant>(Id, new PayRent());
        Handle(due.Terms);
    }
}

public sealed class TenantState
{
    public bool HasMovedIn { get; set; }

    public int Rents { get; set; }
}

/// <summary>Numbers its charges by the messages that it gets.</summary>
public sealed class Tenant : Entity<TenantState>
{
    public void Handle(MoveIn _) => State.HasMovedIn = true;

    public void Handle(PayRent _) => Call(Provider.Cards, new Charge($"{Id}/{++State.Rents}"));

    public void Handle(Answer<Charge, string> answer) => Send<Ledger>(Ledger.Main, Book.Of(answer));
}
