using System.Text.Json.Serialization;
using ActorPhysics.Actors.StateMachines;

namespace ActorPhysics.Hosting.Tests.Nodes;

/// <summary>What a release of <see cref="Till{TResult}"/> changes.</summary>
public enum TillBuild
{
    /// <summary>Refuses to pay out the whole balance.</summary>
    First,

    /// <summary>Pays it out.</summary>
    Fixed,

    /// <summary>As the first, but its result has another member.</summary>
    WithNote,

    /// <summary>The results of the first, and other effects.</summary>
    OtherEffect,

    /// <summary>Both of <see cref="Fixed"/> and <see cref="WithNote"/>.</summary>
    FixedWithNote,

    /// <summary>As the first, but objects in a transaction where the first does not.</summary>
    Stricter,

    /// <summary>Every result differs from that of the first.</summary>
    Reworded,
}

[JsonDerivedType(typeof(PayIn), "in")]
[JsonDerivedType(typeof(PayOut), "out")]
internal abstract record TillCommand(long Cents);

internal sealed record PayIn(long Cents) : TillCommand(Cents);

internal sealed record PayOut(long Cents) : TillCommand(Cents);

internal sealed record TillResult(bool Accepted, string Text);

internal sealed record NotedTillResult(bool Accepted, long Left, string Text);

internal static class Till
{
    public const string Group = "groups = [ { id = 1, name = till, machine = till } ]";

    public static StateMachineRegistry Register(TillBuild build) => build is TillBuild.WithNote or TillBuild.FixedWithNote
        ? StateMachineRegistry.WithBuiltIns().Add("till", () => new Till<NotedTillResult>(build, (accepted, left) => new(accepted, left, "done")))
        : StateMachineRegistry.WithBuiltIns().Add("till", () => new Till<TillResult>(build, (accepted, _) => new(accepted, build == TillBuild.Reworded ? "ok" : "done")));
}

internal sealed class Till<TResult>(TillBuild build, Func<bool, long, TResult> resultOf) : StateMachine<TillCommand, TResult, int, long>, ITransactional<TillCommand, TResult, int, long>
{
    private long _balance;

    public override TResult Apply(in ApplyContext context, TillCommand command)
    {
        bool accepted = command is PayIn || _balance > command.Cents || (_balance == command.Cents && build is TillBuild.Fixed or TillBuild.FixedWithNote);
        if (accepted && command is PayOut)
        {
            context.Emit("payouts", "", BitConverter.GetBytes(command.Cents * (build == TillBuild.OtherEffect ? 2 : 1)));
        }

        _balance += !accepted ? 0 : command is PayIn ? command.Cents : -command.Cents;
        return resultOf(accepted, _balance);
    }

    public StateMachine<TillCommand, TResult, int, long> Fork() => new Till<TResult>(build, resultOf) { _balance = _balance };

    public string? ObjectionIn(TResult result) => build == TillBuild.Stricter ? "not any more" : null;

    public override long Query(int query) => _balance;

    public override IStateCapture Capture() => StateCapture.Json(_balance);

    public override void Restore(Stream snapshot) => _balance = StateCapture.ReadJson<long>(snapshot);
}
