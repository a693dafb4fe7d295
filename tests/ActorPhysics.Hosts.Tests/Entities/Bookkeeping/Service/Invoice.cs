using ActorPhysics.Entities;
using ActorPhysics.Entities.Processes;

namespace ActorPhysics.Hosts.Tests.Entities.Bookkeeping;

/// <param name="ApprovalDelay">Null if nobody approves the invoice.</param>
public sealed record Issue(int Instalments, TimeSpan Period, TimeSpan? ApprovalDelay);

public sealed record ApproveAfter(TimeSpan Delay);

public sealed record Approve;

public sealed class InvoiceState : ProcessState
{
    public int Instalments { get; set; }

    public TimeSpan Period { get; set; }

    public bool IsApproved { get; set; }

    public int Payments { get; set; }
}

/// <summary>A process with each kind of wait. It charges each instalment when that is due, and the first one sooner if it is approved.</summary>
public sealed class Invoice<TBuild> : Process<InvoiceState>
    where TBuild : IBuild
{
    private string Instalment => $"{Id}/{State.Payments + 1}";

    public void Handle(Issue issue)
    {
        State.Instalments = issue.Instalments;
        State.Period = issue.Period;
        if (issue.ApprovalDelay is { } delay)
        {
            Send<Approver<TBuild>>(Id, new ApproveAfter(delay));
        }

        MoveTo(AwaitApproval);
    }

    public void Handle(Approve _) => State.IsApproved = true;

    private Step AwaitApproval() => When(IsApproved, then: AskLedger).Or(After(State.Period, then: AskLedger));

    private bool IsApproved() => State.IsApproved;

    private Step AskLedger() => Ask<Ledger>(Ledger.Main, new CountBookings(), then: Asked);

    private Step Asked(Answer<CountBookings, int> _) => GoTo(TBuild.IsNext ? AnnounceCharge : Collect);

    private Step AnnounceCharge()
    {
        Call(Provider.Cards, new Announce(Instalment));
        return GoTo(Collect);
    }

    private Step Collect() => Call(Provider.Cards, new Charge(Instalment, Now), then: Collected);

    private Step Collected(Answer<Charge, string> answer)
    {
        State.Payments++;
        Send<Ledger>(Ledger.Main, Book.Of(answer));
        return State.Payments < State.Instalments ? After(State.Period, then: Collect) : End();
    }
}

public sealed class ApproverState
{
    public bool IsWaiting { get; set; }
}

/// <summary>Approves the invoice with its id.</summary>
public sealed class Approver<TBuild> : Entity<ApproverState>
    where TBuild : IBuild
{
    public void Handle(ApproveAfter after)
    {
        State.IsWaiting = true;
        SetTimer("approval", after.Delay, new Approve());
    }

    public void Handle(Approve approve)
    {
        State.IsWaiting = false;
        Send<Invoice<TBuild>>(Id, approve);
    }
}
