using ActorPhysics.Entities;

public sealed record Deposit(string Account, uint Cents) : IRequest<Balance>;
public sealed record Withdraw(uint Cents) : IRequest<Balance>;
public sealed record ForgetOwner;
public sealed record Balance(long Cents);

public sealed class AccountState
{
    public long Cents { get; set; }
}

/// <summary>One durable object for each id. A handler may run more than once, so it reaches the world only through Send and Call.</summary>
public sealed class Account : Entity<AccountState>
{
    public Balance Handle(Deposit deposit) => new(State.Cents += deposit.Cents);

    public Balance Handle(Withdraw withdraw)
    {
        if (withdraw.Cents > State.Cents)
        {
            throw new RefusedException("There is not enough money.");
        }

        State.Cents -= withdraw.Cents;
        return new Balance(State.Cents);
    }

    /// <summary>Erases all that is stored about the owner, with past states and replies. Only the balance stays.</summary>
    public void Handle(ForgetOwner _) => this.EraseAndKeep(new AccountState { Cents = State.Cents });
}
