using ActorPhysics.Entities;
using ActorPhysics.Entities.Jobs;

namespace ActorPhysics.Hosts.Tests.Entities.Bookkeeping;

public sealed record Tick(long UnixSeconds);

/// <summary>A closed office ignores its schedule, so that the service can come to rest.</summary>
public sealed record SetClosed(bool IsClosed);

public sealed record StartRun(string Run, int PerSecond);

public sealed record StartRunAfter(TimeSpan Delay, StartRun Start);

public sealed record StartRunAtNextTick(int PerSecond);

public sealed class OfficeState
{
    public bool IsClosed { get; set; }

    public List<string> PlannedRuns { get; set; } = [];

    public StartRunAtNextTick? AtNextTick { get; set; }

    public int Fees { get; set; }
}

/// <summary>Charges a fee at each time of the schedule, and starts billing runs from a timer or from the schedule.</summary>
public sealed class Office : Entity<OfficeState>
{
    public const string Main = "main";

    public void Handle(SetClosed set) => State.IsClosed = set.IsClosed;

    public void Handle(StartRunAtNextTick plan) => State.AtNextTick = plan;

    public void Handle(StartRunAfter plan)
    {
        State.PlannedRuns.Add(plan.Start.Run);
        SetTimer(plan.Start.Run, plan.Delay, plan.Start);
    }

    public void Handle(StartRun start)
    {
        State.PlannedRuns.Remove(start.Run);
        Send<BillingRun>(start.Run, new StartJob<BillCustomer>(new(start.Run), start.PerSecond));
    }

    public void Handle(Tick tick)
    {
        if (State.IsClosed)
        {
            return;
        }

        State.Fees++;
        Call(Provider.Cards, new Charge($"fee-{tick.UnixSeconds}"));
        if (State.AtNextTick is { } plan)
        {
            State.AtNextTick = null;
            Handle(new StartRun($"scheduled-run-{tick.UnixSeconds}", plan.PerSecond));
        }
    }

    public void Handle(Answer<Charge, string> answer) => Send<Ledger>(Ledger.Main, Book.Of(answer));
}

public sealed class BillingRun : BulkJob<CustomerState, BillCustomer>
{
    protected override EntityQuery<CustomerState> Receivers(EntityClient entities, BillCustomer message) =>
        entities.States<CustomerState>().Where(customer => customer.IsActive);
}
