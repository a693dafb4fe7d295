using System.Collections.Immutable;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;

/// <summary>A negative amount is a withdrawal.</summary>
public sealed record Deposit(string Account, long Cents);
public sealed record AskBalance(string Account);
public sealed record Balance(long Cents);

/// <summary>Replaces the template's machine, to add shards and transactions as docs/engine/writing-a-machine.md does.</summary>
public sealed class Bank : StateMachine<Deposit, Balance, AskBalance, Balance>,
    IPartitioned<Deposit, AskBalance>, ITransactional<Deposit, Balance, AskBalance, Balance>
{
    private ImmutableSortedDictionary<string, long> _cents = ImmutableSortedDictionary.Create<string, long>(StringComparer.Ordinal);

    public override Balance Apply(in ApplyContext context, Deposit deposit)
    {
        var after = new Balance(_cents.GetValueOrDefault(deposit.Account) + deposit.Cents);
        if (ObjectionIn(after) is null)
        {
            _cents = _cents.SetItem(deposit.Account, after.Cents);
        }

        return after;
    }

    public override Balance Query(AskBalance query) => new(_cents.GetValueOrDefault(query.Account));

    public string? ObjectionIn(Balance result) => result.Cents < 0 ? "There is not enough money." : null;

    public StateMachine<Deposit, Balance, AskBalance, Balance> Fork() => new Bank { _cents = _cents };

    public override IStateCapture Capture() => StateCapture.Json(_cents);

    public override void Restore(Stream snapshot) => _cents = Read(snapshot);

    public SpaceKey? KeyOfCommand(Deposit command) => SpaceKey.OfText(command.Account);

    public SpaceKey? KeyOfQuery(AskBalance query) => SpaceKey.OfText(query.Account);

    public IStateCapture Partition(KeyRange range, ShardingKind kind) => StateCapture.Json(KeyedState.TakeOut(ref _cents, range, kind));

    public void Absorb(Stream part) => _cents = KeyedState.Join(_cents, Read(part));

    public SpaceKey? MiddleKey(KeyRange range) => KeyedState.MiddleKey(_cents, range);

    private static ImmutableSortedDictionary<string, long> Read(Stream json) => StateCapture.ReadJson<ImmutableSortedDictionary<string, long>>(json);
}
