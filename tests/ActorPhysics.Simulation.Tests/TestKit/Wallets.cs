using System.Collections.Immutable;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;

namespace ActorPhysics.Simulation.Tests.TestKit;

internal sealed record Pay(string Owner, int Cents);

internal sealed record Paid(bool IsDone, long Cents);

/// <summary>Without an owner, it asks for the sum.</summary>
internal sealed record CentsOf(string? Owner);

/// <summary>A right machine with shards, transactions and effects. The classes below each make one mistake.</summary>
internal class Wallets : StateMachine<Pay, Paid, CentsOf, long>, IPartitioned<Pay, CentsOf>, ITransactional<Pay, Paid, CentsOf, long>
{
    protected ImmutableSortedDictionary<string, long> Cents { get; set; } = ImmutableSortedDictionary.Create<string, long>(StringComparer.Ordinal);

    public override Paid Apply(in ApplyContext context, Pay command)
    {
        long cents = Cents.GetValueOrDefault(command.Owner) + command.Cents;
        if (cents < 0)
        {
            return new Paid(IsDone: false, cents - command.Cents);
        }

        Cents = Cents.SetItem(command.Owner, cents);
        if (command.Cents < 0)
        {
            context.Emit("payments", command.Owner, Encoding.UTF8.GetBytes($"{command.Owner} {-command.Cents}"));
        }

        return new Paid(IsDone: true, cents);
    }

    public override long Query(CentsOf query) => query.Owner is null ? Cents.Values.Sum() : Cents.GetValueOrDefault(query.Owner);

    public override IStateCapture Capture() => StateCapture.Json(Cents);

    public override void Restore(Stream snapshot) => Cents = Read(snapshot);

    public virtual SpaceKey? KeyOfCommand(Pay command) => SpaceKey.OfText(command.Owner);

    public SpaceKey? KeyOfQuery(CentsOf query) => query.Owner is null ? null : SpaceKey.OfText(query.Owner);

    public virtual IStateCapture Partition(KeyRange range, ShardingKind kind) => StateCapture.Json(TakeOut(range, kind));

    public virtual void Absorb(Stream part) => Cents = KeyedState.Join(Cents, Read(part));

    public virtual SpaceKey? MiddleKey(KeyRange range) => KeyedState.MiddleKey(Cents, range);

    public virtual StateMachine<Pay, Paid, CentsOf, long> Fork() => (Wallets)MemberwiseClone();

    public virtual string? ObjectionIn(Paid result) => result.IsDone ? null : "too little money";

    protected static ImmutableSortedDictionary<string, long> Read(Stream stream) => StateCapture.ReadJson<ImmutableSortedDictionary<string, long>>(stream).WithComparers(StringComparer.Ordinal);

    protected ImmutableSortedDictionary<string, long> TakeOut(KeyRange range, ShardingKind kind)
    {
        ImmutableSortedDictionary<string, long> kept = Cents;
        ImmutableSortedDictionary<string, long> part = KeyedState.TakeOut(ref kept, range, kind);
        Cents = kept;
        return part;
    }
}

internal sealed class PartitionThrows : Wallets
{
    public override IStateCapture Partition(KeyRange range, ShardingKind kind) => throw new NotSupportedException("no partition yet");
}

internal sealed class PartitionLosesAKey : Wallets
{
    public override IStateCapture Partition(KeyRange range, ShardingKind kind) => StateCapture.Json(TakeOut(range, kind).Remove("ben"));
}

internal sealed class PartitionKeepsACopy : Wallets
{
    public override IStateCapture Partition(KeyRange range, ShardingKind kind)
    {
        ImmutableSortedDictionary<string, long> all = Cents;
        return StateCapture.Json(KeyedState.TakeOut(ref all, range, kind));
    }

    public override void Absorb(Stream part) => Cents = Cents.SetItems(Read(part));
}

internal sealed class PartitionAssumesHashes : Wallets
{
    public override IStateCapture Partition(KeyRange range, ShardingKind kind) => kind == ShardingKind.Hash ? base.Partition(range, kind) : throw new NotSupportedException("hashes only");
}

internal sealed class AbsorbThrows : Wallets
{
    public override void Absorb(Stream part) => throw new NotSupportedException("no absorb yet");
}

internal sealed class AbsorbReplaces : Wallets
{
    public override void Absorb(Stream part) => Cents = Read(part);
}

internal sealed class MiddleKeyThrows : Wallets
{
    public override SpaceKey? MiddleKey(KeyRange range) => throw new NotSupportedException("no middle yet");
}

internal sealed class CommandReadsOtherKeys : Wallets
{
    public override Paid Apply(in ApplyContext context, Pay command) => base.Apply(context, command) with { Cents = Cents.Values.Sum() };
}

internal sealed class ForkThrows : Wallets
{
    public override StateMachine<Pay, Paid, CentsOf, long> Fork() => throw new NotSupportedException("no fork yet");
}

internal sealed class ForkIsEmpty : Wallets
{
    public override StateMachine<Pay, Paid, CentsOf, long> Fork() => new ForkIsEmpty();
}

internal sealed class ForkIsItself : Wallets
{
    public override StateMachine<Pay, Paid, CentsOf, long> Fork() => this;
}

internal sealed class ForkSharesAList : Wallets
{
    private List<int> _amounts = [];

    public override Paid Apply(in ApplyContext context, Pay command)
    {
        Paid paid = base.Apply(context, command);
        _amounts.AddRange(paid.IsDone ? [command.Cents] : []);
        return paid;
    }

    public override IStateCapture Capture() => StateCapture.JsonNow(new Books(Cents, _amounts));

    public override void Restore(Stream snapshot) => (Cents, _amounts) = StateCapture.ReadJson<Books>(snapshot);

    internal sealed record Books(ImmutableSortedDictionary<string, long> Cents, List<int> Amounts);
}

internal sealed class ObjectionComesAfterAChange : Wallets
{
    public override string? ObjectionIn(Paid result) => result.Cents % 3 == 0 ? "too late" : base.ObjectionIn(result);
}

internal sealed class QueryOpensAWallet : Wallets
{
    public override long Query(CentsOf query)
    {
        Cents = query.Owner is null || Cents.ContainsKey(query.Owner) ? Cents : Cents.Add(query.Owner, 0);
        return base.Query(query);
    }
}

internal sealed class CaptureForgetsAField : Wallets
{
    private ImmutableSortedSet<string> _refused = ImmutableSortedSet.Create<string>(StringComparer.Ordinal);

    public override Paid Apply(in ApplyContext context, Pay command)
    {
        Paid paid = base.Apply(context, command);
        _refused = paid.IsDone ? _refused : _refused.Add(command.Owner);
        return _refused.Contains(command.Owner) ? paid with { Cents = -1 } : paid;
    }
}

/// <summary>From a version on, withdrawals cost a fee. Large deposits are a command of version 2.</summary>
internal class WalletsWithFee(int feeFrom = 2) : Wallets, IVersioned<Pay, CentsOf>
{
    public virtual int VersionOfCommand(Pay command) => command.Cents > 40 ? 2 : 1;

    public override Paid Apply(in ApplyContext context, Pay command) => VersionOfCommand(command) > context.MachineVersion
        ? throw new InvalidOperationException("applied too early")
        : base.Apply(context, command.Cents < 0 && context.MachineVersion >= feeFrom ? command with { Cents = command.Cents - 1 } : command);
}
