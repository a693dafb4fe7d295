using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities;

namespace ActorPhysics.Hosts.Tests.Entities.Bookkeeping;

/// <summary>An entity whose code differs between the builds takes its build as a type argument.</summary>
public interface IBuild
{
    static abstract bool IsNext { get; }
}

public sealed class FirstBuild : IBuild
{
    public static bool IsNext => false;
}

/// <summary>It announces charges to the provider, has one more step, and has other times for its schedule.</summary>
public sealed class NextBuild : IBuild
{
    public static bool IsNext => true;
}

internal static class Builds
{
    public static StateMachineRegistry Register<TBuild>(StateMachineRegistry machines)
        where TBuild : IBuild => machines
        .AddEntity<Ledger>("ledger")
        .AddEntity<Customer>("customer")
        .AddEntity<Letter>("letter")
        .AddEntity<Subscription<TBuild>>("subscription")
        .AddEntity<Meter>("meter")
        .AddEntity<Lease>("lease")
        .AddEntity<Tenant>("tenant")
        .AddEntity<Invoice<TBuild>>("invoice")
        .AddEntity<Approver<TBuild>>("approver")
        .AddEntity<Booking>("booking")
        .AddEntity<Part>("part")
        .AddEntity<BillingRun>("run")
        .AddEntity<Office>("office")
        .AddSchedule<Office>(
            "fee", TBuild.IsNext ? "*/2 * * * * *" : "* * * * * *", "UTC", time => (Office.Main, new Tick(time.ToUnixTimeSeconds())), catchUp: true);
}
