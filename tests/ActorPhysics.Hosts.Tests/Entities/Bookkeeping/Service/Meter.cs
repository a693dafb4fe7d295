using ActorPhysics.Entities;

namespace ActorPhysics.Hosts.Tests.Entities.Bookkeeping;

/// <param name="Period">Null for each second of the calendar.</param>
public sealed record Install(int Readings, TimeSpan? Period);

public sealed record ReadMeter;

/// <summary>What an operator has found in the provider's records about a reading that is unpaid.</summary>
public sealed record Reconcile(string Name, bool IsCharged);

public sealed class MeterState
{
    public int Readings { get; set; }

    public int ReadingsLeft { get; set; }

    public HashSet<string> Unpaid { get; set; } = [];

    public HashSet<string> Paid { get; set; } = [];
}

/// <summary>Numbers its charges by the firings of a repeating timer, which skips periods after a restore or put-back.</summary>
public sealed class Meter : Entity<MeterState>
{
    public void Handle(Install install)
    {
        State.ReadingsLeft = install.Readings;
        if (install.Period is { } period)
        {
            SetTimer("reading", period, new ReadMeter(), period);
        }
        else
        {
            SetCronTimer("reading", "* * * * * *", "UTC", new ReadMeter());
        }
    }

    public void Handle(ReadMeter _)
    {
        string name = $"{Id}/{++State.Readings}";
        State.Unpaid.Add(name);
        Call(Provider.Meters, new Charge(name));
        if (--State.ReadingsLeft == 0)
        {
            CancelTimer("reading");
        }
    }

    public void Handle(Answer<Charge, string> answer)
    {
        if (answer is { Failure: null, Reply: { } name })
        {
            NotePaid(name);
        }
    }

    public void Handle(Reconcile found)
    {
        if (found.IsCharged)
        {
            NotePaid(found.Name);
        }
        else
        {
            Call(Provider.Meters, new Charge(found.Name));
        }
    }

    private void NotePaid(string name)
    {
        State.Unpaid.Remove(name);
        State.Paid.Add(name);
    }
}
