using System.Reflection;
using System.Runtime.CompilerServices;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Inspection;

/// <summary>
/// Hashes the stored fields of one machine before and after its queries. Each query earns credit and each deep hash spends it, which bounds their share of the time.
/// If the code of Query shows a write, there is more credit, and the other queries get a shallow check.
/// </summary>
public sealed class QueryCheck
{
    private const int MaxObjects = 10_000;
    private const int LeastCost = 100;

    // In objects visited.
    private readonly (int Earned, int Max) _allowance;
    private readonly object _machine;
    private readonly MachineLayout _layout;
    private long _debt;
    private bool _isDeep;

    private QueryCheck(object machine, MachineLayout layout)
    {
        _machine = machine;
        _layout = layout;
        _allowance = layout.QueryMayWrite ? (4, 1_000_000) : (1, 20_000);
    }

    /// <summary>The field that a query has changed; null if none was seen.</summary>
    public FieldInfo? Changed { get; private set; }

    /// <summary>Null if no query of this machine can change anything.</summary>
    public static QueryCheck? For(object machine) =>
        MachineLayout.Of(machine) is { Queried: [_, ..] } layout ? new(IWrapper.InstanceOf(machine), layout) : null;

    /// <returns>What to pass to <see cref="End"/>; null if this query is not checked.</returns>
    public ulong?[]? Begin()
    {
        _debt = Math.Max(0, _debt - _allowance.Earned);
        _isDeep = _debt < _allowance.Max;
        return Changed is null && (_isDeep || _layout.QueryMayWrite) ? Hashes() : null;
    }

    public void End(ulong?[]? before)
    {
        ulong?[]? after = before is null ? null : Hashes();
        for (int i = 0; i < after?.Length; i++)
        {
            // A field that was null may have been initialized on demand.
            Changed ??= before![i] is not null && before[i] != after[i] ? _layout.Queried[i] : null;
        }
    }

    private ulong?[]? Hashes() =>
        RoundTrip.OrNull(() => Array.ConvertAll(_layout.Queried, field => field.GetValue(_machine) is { } value ? Hash(value) : (ulong?)null));

    private ulong Hash(object value)
    {
        // A change to an immutable value shows in its identity, however large it is.
        ulong shallow = value is ValueType or string ? (ulong)value.GetHashCode()
            : (ulong)RuntimeHelpers.GetHashCode(value) + (ulong)((value as IRevised)?.Revision ?? FieldGraph.Of(value.GetType()).CountOf(value));
        if (!_isDeep)
        {
            return shallow;
        }

        var walk = new FieldWalk(MaxObjects) { OnField = (member, _) => !_layout.LazyMembers.Contains(member) };
        ulong deep = walk.Hash(value);
        _debt += LeastCost + walk.Visited;
        return walk.IsCut ? deep ^ shallow : deep;
    }
}
