using ActorPhysics.Entities;

namespace ActorPhysics.Hosts.Tests.Entities.Bookkeeping;

public sealed record Book(string Charge)
{
    public static Book Of(Answer<Charge, string> answer) => new(answer.Reply ?? $"the failed {answer.Request.Name} ({answer.Failure})");
}

public sealed record CountBookings : IRequest<int>;

public sealed class LedgerState
{
    public List<string> Charges { get; set; } = [];
}

/// <summary>Books every charge that the provider has confirmed. It relies on the runtime to drop a repeated message.</summary>
public sealed class Ledger : Entity<LedgerState>
{
    public const string Main = "main";

    public void Handle(Book book) => State.Charges.Add(book.Charge);

    public int Handle(CountBookings _) => State.Charges.Count;
}
