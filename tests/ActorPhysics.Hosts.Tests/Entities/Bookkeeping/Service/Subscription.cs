using ActorPhysics.Entities;

namespace ActorPhysics.Hosts.Tests.Entities.Bookkeeping;

public sealed record Subscribe(int Renewals, TimeSpan Period);

public sealed record Renew(int Number, Subscribe Terms);

public sealed class SubscriptionState
{
    public int RenewalsLeft { get; set; }

    public HashSet<string> Unpaid { get; set; } = [];

    public int StrayAnswers { get; set; }
}

/// <summary>Charges from a chain of timers, and books only the answers that it waits for.</summary>
public sealed class Subscription<TBuild> : Entity<SubscriptionState>
    where TBuild : IBuild
{
    public void Handle(Subscribe terms) => PlanRenewalAfter(0, terms);

    public void Handle(Renew renew)
    {
        string name = $"{Id}/{renew.Number}";
        if (TBuild.IsNext)
        {
            Call(Provider.Cards, new Announce(name));
        }

        State.Unpaid.Add(name);
        Call(Provider.Cards, new Charge(name, Now));
        PlanRenewalAfter(renew.Number, renew.Terms);
    }

    public void Handle(Answer<Charge, string> answer)
    {
        if (State.Unpaid.Remove(answer.Request.Name))
        {
            Send<Ledger>(Ledger.Main, Book.Of(answer));
        }
        else
        {
            State.StrayAnswers++;
        }
    }

    private void PlanRenewalAfter(int number, Subscribe terms)
    {
        State.RenewalsLeft = terms.Renewals - number;
        if (State.RenewalsLeft > 0)
        {
            SetTimer("renewal", terms.Period, new Renew(number + 1, terms));
        }
    }
}
