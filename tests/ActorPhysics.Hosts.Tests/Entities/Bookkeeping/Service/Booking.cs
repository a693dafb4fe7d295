using ActorPhysics.Entities;
using ActorPhysics.Entities.Processes;

namespace ActorPhysics.Hosts.Tests.Entities.Bookkeeping;

/// <param name="Calls">How many of the parts the booking charges itself. Its children charge the others.</param>
public sealed record Reserve(int Parts, int Calls, TimeSpan Delay, string Tenant);

public sealed record PayPart(string Name, string Tenant) : IRequest<string>;

public sealed class BookingState : ProcessState
{
    public Reserve? Terms { get; set; }

    public int PaidByChildren { get; set; }
}

/// <summary>Charges by a wait for all of several calls, and then by children. Its destination logs attempts and limits each tenant.</summary>
public sealed class Booking : Process<BookingState>
{
    private Reserve Terms => State.Terms!;

    private IEnumerable<string> Parts => Enumerable.Range(1, Terms.Parts).Select(number => $"{Id}/{number}");

    public void Handle(Reserve terms)
    {
        State.Terms = terms;
        MoveTo(Wait);
    }

    private Step Wait() => After(Terms.Delay, then: Collect);

    private Step Collect() => CallAll(
        Provider.Transfers,
        Parts.Take(Terms.Calls).Select(name => new Charge(name, Now)),
        then: Collected,
        atOnce: 2,
        options: new CallOptions { LimitKey = Terms.Tenant });

    private Step Collected(Answers<Charge, string> answers)
    {
        foreach (Answer<Charge, string> answer in answers)
        {
            Send<Ledger>(Ledger.Main, Book.Of(answer));
        }

        return RunAll<Part>(Parts.Skip(Terms.Calls).Select(name => new PayPart(name, Terms.Tenant)), then: Done, each: BookPart, atOnce: 2);
    }

    private void BookPart(Answer<PayPart, string> part)
    {
        State.PaidByChildren++;
        Send<Ledger>(Ledger.Main, new Book(part.Reply ?? $"the failed {part.Request.Name} ({part.Failure})"));
    }

    private Step Done() => End();
}

public sealed class PartState : ProcessState;

public sealed class Part : Process<PartState>
{
    private Step Start(PayPart part) =>
        Call(Provider.Transfers, new Charge(part.Name, Now), then: Paid, new CallOptions { LimitKey = part.Tenant });

    private Step Paid(Answer<Charge, string> answer) => EndWith(Book.Of(answer).Charge);
}
