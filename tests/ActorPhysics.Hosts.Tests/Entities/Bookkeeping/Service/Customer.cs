using ActorPhysics.Entities;

namespace ActorPhysics.Hosts.Tests.Entities.Bookkeeping;

public sealed record SignUp(string Name);

public sealed record AddCoins(List<string> Coins);

public sealed record GiveCoin(string Coin, string Receiver);

public sealed record BillCustomer(string Run);

/// <param name="InOneCommit">Otherwise the customer keeps the coins by a message to itself.</param>
public sealed record Forget(bool InOneCommit);

public sealed record Address(string Name);

public sealed record SignedUp(string Name);

public sealed class CustomerState
{
    public string Name { get; set; } = "";

    [Indexed] public bool IsActive { get; set; }

    public List<string> Coins { get; set; } = [];

    public int Bills { get; set; }
}

/// <summary>Has a name that an erasure must remove, and coins that it must keep.</summary>
public sealed class Customer : Entity<CustomerState>
{
    public void Handle(SignUp signUp)
    {
        State.Name = signUp.Name;
        State.IsActive = true;
        this.Record(new SignedUp(signUp.Name));
        Send<Letter>(Id, new Address(signUp.Name));
    }

    public void Handle(AddCoins add) => State.Coins.AddRange(add.Coins);

    public void Handle(GiveCoin give)
    {
        State.Coins.Remove(give.Coin);
        Send<Customer>(give.Receiver, new AddCoins([give.Coin]));
    }

    public void Handle(BillCustomer bill)
    {
        if (State.IsActive)
        {
            State.Bills++;
            Call(Provider.Cards, new Charge($"{bill.Run}/{Id}", Now));
        }
    }

    public void Handle(Answer<Charge, string> answer) => Send<Ledger>(Ledger.Main, Book.Of(answer));

    public void Handle(Forget forget)
    {
        List<string> coins = [.. State.Coins];
        Send<Letter>(Id, new Address(""));
        if (forget.InOneCommit)
        {
            this.EraseAndKeep(new CustomerState { Coins = coins });
        }
        else
        {
            EraseAndSend(coins);
        }
    }

    private void EraseAndSend(List<string> coins)
    {
        this.Erase();
        Send<Customer>(Id, new AddCoins(coins));
    }
}

public sealed class LetterState
{
    public string Addressee { get; set; } = "";
}

/// <summary>Holds a copy of the name of the customer with its id.</summary>
public sealed class Letter : Entity<LetterState>
{
    public void Handle(Address address) => State.Addressee = address.Name;
}
