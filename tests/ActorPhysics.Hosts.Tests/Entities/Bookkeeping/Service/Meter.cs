using ActorPhysics.Entities;

namespace ActorPhysics.Hosts.Tests.Entities.Bookkeeping;

/// <param name="Period">Null for each second of the calendar.</param>
public sealed record Install(int Readings, TimeSpan? Period);

[MaySkipPeriods]
public sealed record ReadMeter;

public sealed class MeterState
{
    public int Readings { get; set; }

    public int ReadingsLeft { get; set; }

    public List<string> Paid { get; set; } = [];
}

/// <summary>
/// Numbers its charges by the firings of a repeating timer. That skips periods after a rewind, which changes the
/// derived keys, so the meter gives its own.
/// </summary>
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
        Call(Provider.Meters, new Charge(name), new CallOptions { IdempotencyKey = name });
        if (--State.ReadingsLeft == 0)
        {
            CancelTimer("reading");
        }
    }

    /// <summary>Only the operator makes a call fail, by dropping one that the provider has charged.</summary>
    public void Handle(Answer<Charge, string> answer) =>
        State.Paid.Add(answer.IsInDoubt ? answer.Request.Name : answer.Reply!);
}
