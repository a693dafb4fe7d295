using System.Collections.Immutable;
using ActorPhysics.Actors.StateMachines;

public sealed record Deposit(string Account, uint Cents);
public sealed record AskBalance(string Account);
public sealed record Balance(long Cents);

/// <summary>Every replica applies the same commands to its own instance, so Apply must not throw or use a clock, randomness or I/O.</summary>
public sealed class Bank : StateMachine<Deposit, Balance, AskBalance, Balance>
{
    private ImmutableSortedDictionary<string, long> _accounts = ImmutableSortedDictionary.Create<string, long>(StringComparer.Ordinal);

    public override Balance Apply(in ApplyContext context, Deposit deposit)
    {
        long balance = _accounts.GetValueOrDefault(deposit.Account) + deposit.Cents;
        _accounts = _accounts.SetItem(deposit.Account, balance);
        return new Balance(balance);
    }

    public override Balance Query(AskBalance query) => new(_accounts.GetValueOrDefault(query.Account));

    public override IStateCapture Capture() => StateCapture.Json(_accounts);

    public override void Restore(Stream snapshot) => _accounts = StateCapture.ReadJson<ImmutableSortedDictionary<string, long>>(snapshot);
}
