using ActorPhysics.Core.Crdts;
using ActorPhysics.Core.Escrow;

namespace ActorPhysics.Protocol.Crdts;

/// <summary>The replicated types that a node knows. Register your own on every node, before it starts.</summary>
public sealed class CrdtRegistry
{
    private const int MaxNameLength = 64;

    private readonly SortedDictionary<string, CustomCrdt> _custom = new(StringComparer.Ordinal);

    /// <summary>The built-in types, then the registered ones.</summary>
    public IEnumerable<string> Names => CrdtTypes.Numbered.Skip(1).Concat(_custom.Keys);

    /// <exception cref="ArgumentException">The type's name is empty, too long or taken.</exception>
    public CrdtRegistry Add(CustomCrdt type)
    {
        if (string.IsNullOrWhiteSpace(type.Name) || type.Name.Length > MaxNameLength)
        {
            throw new ArgumentException($"A type's name has 1 to {MaxNameLength} characters.", nameof(type));
        }

        return CrdtTypes.IsBuiltIn(CrdtText.TypeNamed(type.Name)) || !_custom.TryAdd(type.Name, type)
            ? throw new ArgumentException($"A type named '{type.Name}' exists already.", nameof(type))
            : this;
    }

    internal string? RefusalOf(string type) =>
        CrdtTypes.IsBuiltIn(type) || _custom.ContainsKey(type) ? null : $"Unknown type '{type}'. This node knows: {string.Join(", ", Names)}.";

    internal CrdtState Create(string type) => type switch
    {
        CrdtTypes.GrowOnlyCounter or CrdtTypes.Counter => new CounterState(type),
        CrdtTypes.GrowOnlySet or CrdtTypes.Set => new SetState(type),
        CrdtTypes.Flag or CrdtTypes.Register or CrdtTypes.MultiValueRegister => new RegisterState(type),
        CrdtTypes.Map => new MapState(this),
        CrdtTypes.Escrow => new EscrowState(),
        _ => new CustomState(type, _custom.GetValueOrDefault(type)),
    };
}

/// <summary>An application's replicated type, as the store sees it. Derive from <c>Crdt&lt;TState, TUpdate&gt;</c>.</summary>
public abstract class CustomCrdt
{
    protected CustomCrdt(string name) => Name = name;

    /// <summary>Stored with every value, so it must never change.</summary>
    public string Name { get; }

    internal abstract object Bottom { get; }

    internal abstract object Join(object state, object delta);

    /// <summary>Returns the delta, or null with the reason.</summary>
    internal abstract object? Prepare(object state, ReadOnlySpan<byte> update, Dot dot, out string? refusal);

    internal abstract byte[] Encode(object state);

    internal abstract object Decode(ReadOnlySpan<byte> state);
}
