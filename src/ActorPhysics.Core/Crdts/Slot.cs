using ActorPhysics.Protocol.Crdts;

namespace ActorPhysics.Core.Crdts;

/// <summary>A key or a field. It has one state, or one per type if replicas created it concurrently with different types.</summary>
internal sealed class Slot(string name) : Named(name)
{
    /// <summary>Ordered by type name. Invariant: between updates, all are live.</summary>
    public CrdtState[] States { get; set; } = [];

    /// <summary>The state that a read without a type returns.</summary>
    public CrdtState? Visible => States.Length > 0 ? States[0] : null;

    public CrdtState? Find(string type)
    {
        foreach (CrdtState state in States)
        {
            if (state.Type == type)
            {
                return state;
            }
        }

        return null;
    }

    public bool Holds(string type) => Find(type) is not null;

    public CrdtState Open(string type, CrdtRegistry types)
    {
        if (Find(type) is not { } state)
        {
            state = types.Create(type);
            States = [.. States, state];
            Array.Sort(States, static (a, b) => string.CompareOrdinal(a.Type, b.Type));
        }

        return state;
    }

    public string? RefusalOf(string type) => Holds(type) || Visible is not { } other ? null : $"Wrong type: '{Name}' has the type {other.Type}, not {type}.";

    /// <summary>Drops empty states, and returns whether none is left.</summary>
    public bool Prune()
    {
        if (Array.Exists(States, static state => !state.IsLive))
        {
            States = Array.FindAll(States, static state => state.IsLive);
        }

        return States.Length == 0;
    }

    public CrdtValue Read(CrdtState state, CrdtQuery query, ref int budgetBytes)
    {
        CrdtValue value = state.Read(query, ref budgetBytes);
        return States.Length == 1 ? value : value with { OtherTypes = [.. States.Where(other => other != state).Select(other => other.Type)] };
    }
}
