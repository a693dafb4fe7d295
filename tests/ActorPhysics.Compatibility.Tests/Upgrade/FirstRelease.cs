using System.Text.Json.Serialization;
using ActorPhysics.Actors.StateMachines;

namespace ActorPhysics.Compatibility.Tests.Upgrade;

/// <summary>An account as a team first deployed it, with no thought of later versions. Compiles against the release too.</summary>
internal static class FirstRelease
{
    public static void Register(StateMachineRegistry machines) => machines.Add("versioned", () => new Account()).Add("unversioned", () => new Account());

    [JsonDerivedType(typeof(Deposit), "deposit")]
    [JsonDerivedType(typeof(Withdraw), "withdraw")]
    [JsonDerivedType(typeof(Tip), "tip")]
    internal abstract record Command;

    internal sealed record Deposit(long Cents) : Command;

    internal sealed record Withdraw(long Cents) : Command;

    internal sealed record Tip : Command;

    internal sealed record Receipt(long Balance);

    [JsonDerivedType(typeof(Total), "total")]
    internal abstract record Query;

    internal sealed record Total : Query;

    private sealed record State(long Cents, string? Fax = null);

    private sealed class Account : StateMachine<Command, Receipt, Query, long>
    {
        private State _state = new(0, "555");

        public override Receipt Apply(in ApplyContext context, Command command)
        {
            _state = _state with { Cents = _state.Cents + command switch { Deposit deposit => deposit.Cents, Withdraw withdraw => -withdraw.Cents, _ => 1 } };
            return new Receipt(_state.Cents);
        }

        public override long Query(Query query) => _state.Cents;

        public override IStateCapture Capture() => StateCapture.Json(_state);

        public override void Restore(Stream snapshot) => _state = StateCapture.ReadJson<State>(snapshot);
    }
}
