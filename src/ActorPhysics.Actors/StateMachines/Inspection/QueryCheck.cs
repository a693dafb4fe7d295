using System.Reflection;

namespace ActorPhysics.Actors.StateMachines.Inspection;

/// <summary>
/// Hashes the stored fields of one machine before and after some of its queries. Each query earns credit and each check spends it, so the share of the time is
/// bounded. A query whose code shows a write earns enough to be checked every time while the state is small.
/// </summary>
internal sealed class QueryCheck(object machine, MachineLayout layout)
{
    private const int MaxObjects = 10_000;
    private const int LeastCost = 200;
    private const int MaxCredit = 100_000;
    private const int CreditIfSuspected = 2000;

    private long _credit = MaxCredit;

    /// <summary>The field that a query has changed; null if none was seen.</summary>
    public FieldInfo? Changed { get; private set; }

    /// <summary>Null if no query of this machine can change anything.</summary>
    public static QueryCheck? For(IReplicatedStateMachine machine) => MachineLayout.Of(machine) is { Queried: [_, ..] } layout ? new(MachineLayout.InstanceOf(machine), layout) : null;

    /// <returns>What to pass to <see cref="End"/>; null if this query is not checked.</returns>
    public ulong?[]? Begin()
    {
        _credit = Math.Min(MaxCredit, _credit + (layout.QueryMayWrite ? CreditIfSuspected : 1));
        return Changed is null && _credit > 0 ? Hashes() : null;
    }

    public void End(ulong?[]? before)
    {
        if (before is not null && Hashes() is { } after)
        {
            // A field that was null may have been initialized on demand.
            Changed = layout.Queried.Where((_, index) => before[index] is not null && before[index] != after[index]).FirstOrDefault();
        }
    }

    private ulong?[]? Hashes()
    {
        _credit -= LeastCost;
        return MachineLayout.Attempt(() => Array.ConvertAll(layout.Queried, Hash));
    }

    private ulong? Hash(FieldInfo field)
    {
        if (field.GetValue(machine) is not { } value)
        {
            return null;
        }

        var walk = new GraphWalk(MaxObjects) { OnField = (member, _) => !layout.LazyMembers.Contains(member) };
        ulong hash = walk.Hash(value);
        _credit -= walk.Visited * (layout.QueryMayWrite ? 1 : 10);

        // A change to an immutable value beyond the cut shows in its identity.
        return walk.IsCut && value is not ValueType ? hash ^ (ulong)System.Runtime.CompilerServices.RuntimeHelpers.GetHashCode(value) : hash;
    }
}
