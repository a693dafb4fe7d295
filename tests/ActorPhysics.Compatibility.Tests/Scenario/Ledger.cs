using System.Text;
using ActorPhysics.Actors.StateMachines;

namespace ActorPhysics.Compatibility.Tests.Scenario;

/// <param name="Notice">Emitted as an effect; null for none.</param>
public sealed record Deposit(string Account, long Cents, string? Notice = null);

public sealed record AskBalance(string Account);

public sealed record Balance(long Cents);

/// <summary>A user's state machine with JSON commands and state.</summary>
/// <param name="restored">Called when it is restored from a snapshot with accounts in it.</param>
public sealed class Ledger(Action restored) : StateMachine<Deposit, Balance, AskBalance, Balance>
{
    private SortedDictionary<string, long> _accounts = [];

    public override Balance Apply(in ApplyContext context, Deposit command)
    {
        if (command.Notice is { } notice)
        {
            context.Emit("mail", notice, Encoding.UTF8.GetBytes(notice));
        }

        return new Balance(_accounts[command.Account] = _accounts.GetValueOrDefault(command.Account) + command.Cents);
    }

    public override Balance Query(AskBalance query) => new(_accounts.GetValueOrDefault(query.Account));

    public override IStateCapture Capture() => StateCapture.Json(new SortedDictionary<string, long>(_accounts));

    public override void Restore(Stream snapshot)
    {
        _accounts = StateCapture.ReadJson<SortedDictionary<string, long>>(snapshot);
        if (_accounts.Count > 0)
        {
            restored();
        }
    }
}
