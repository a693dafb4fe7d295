using System.Text.Json.Serialization;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Compatibility.Tests.Upgrade;

/// <summary><see cref="FirstRelease"/> with every change of docs/engine/evolving-a-machine.md, each made as that page says.</summary>
internal static class SecondRelease
{
    public const long Fee = 2;

    public static void Register(StateMachineRegistry machines) =>
        machines.Add("versioned", () => new VersionedAccount(), version: 2).Add("unversioned", () => new Account());

    [JsonDerivedType(typeof(Deposit), "deposit")]
    [JsonDerivedType(typeof(Withdraw), "withdraw")]
    [JsonDerivedType(typeof(Tip), "tip")]
    [JsonDerivedType(typeof(Interest), "interest")]
    internal abstract record Command;

    internal sealed record Deposit(long Cents, string? Coupon = null, int Times = 1) : Command;

    internal sealed record Withdraw([FormerName("cents")] long Amount) : Command;

    /// <summary>No client of this release sends it.</summary>
    internal sealed record Tip : Command;

    internal sealed record Interest(long Cents) : Command;

    internal sealed record Receipt(long Balance, string? Currency = null);

    [JsonDerivedType(typeof(Total), "total")]
    [JsonDerivedType(typeof(Debt), "debt")]
    [JsonDerivedType(typeof(TotalInMills), "mills")]
    internal abstract record Query;

    internal sealed record Total(bool IsNegated = false) : Query;

    internal sealed record Debt : Query;

    internal sealed record TotalInMills : Query;

    [RemovedMember("fax")]
    private sealed record State([FormerName("cents")] long Balance, long Fees = 0);

    private class Account : StateMachine<Command, Receipt, Query, long>
    {
        private State _state = new(0);

        public override Receipt Apply(in ApplyContext context, Command command)
        {
            long fee = command is Withdraw && context.MachineVersion >= 2 ? Fee : 0;
            long change = command switch
            {
                Deposit deposit => (deposit.Cents * deposit.Times) + (deposit.Coupon is null ? 0 : 100),
                Withdraw withdraw => -withdraw.Amount,
                Interest interest => interest.Cents,
                _ => 1,
            };
            _state = new State(_state.Balance + change - fee, _state.Fees + fee);
            return new Receipt(_state.Balance, "EUR");
        }

        public override long Query(Query query) => query switch
        {
            Debt => Math.Max(0, -_state.Balance),
            TotalInMills => _state.Balance * 10,
            Total { IsNegated: true } => -_state.Balance,
            _ => _state.Balance,
        };

        public override IStateCapture Capture() => StateCapture.Json(_state);

        public override void Restore(Stream snapshot) => _state = StateCapture.ReadJson<State>(snapshot);
    }

    private sealed class VersionedAccount : Account, IVersioned<Command, Query>
    {
        public int VersionOfCommand(Command command) => command is Interest or Deposit { Coupon: not null } or Deposit { Times: not 1 } ? 2 : 1;

        public int VersionOfQuery(Query query) => query is Total { IsNegated: false } ? 1 : 2;
    }
}
