using System.Runtime.CompilerServices;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Entities.Types;

/// <summary>The entity types of one build. Filled before the node starts.</summary>
internal sealed class EntityTypes
{
    private const int LongestName = 64;

    // The registry lies in a lower layer, and is what every host and test cluster takes.
    private static readonly ConditionalWeakTable<StateMachineRegistry, EntityTypes> ByRegistry = [];

    private readonly List<EntityType> _all = [];

    public IReadOnlyList<EntityType> All => _all;

    /// <summary>In a unit test, the receivers of messages need no registration.</summary>
    public bool AddsOnDemand { get; init; }

    public static EntityTypes Of(StateMachineRegistry machines) => ByRegistry.GetOrCreateValue(machines);

    public static EntityTypes RegisteredBy(Action<StateMachineRegistry> register)
    {
        ArgumentNullException.ThrowIfNull(register);
        var registry = new StateMachineRegistry();
        register(registry);
        return Of(registry);
    }

    public EntityType Add(Type entity, string name)
    {
        if (name is not { Length: > 0 and <= LongestName } || !name.All(each => char.IsAsciiLetterLower(each) || char.IsAsciiDigit(each) || each is '-' or '.'))
        {
            throw new ArgumentException($"'{name}' is no name for an entity type: use 1 to {LongestName} of a-z, 0-9, '-' and '.'.", nameof(name));
        }

        return _all.Find(each => each.Name == name || each.Class == entity) is { } taken
            ? throw new ArgumentException($"{taken.Class.Name} is registered as '{taken.Name}' already.", nameof(name))
            : Describe(entity, name);
    }

    public EntityType Require(Type entity)
    {
        foreach (EntityType type in _all)
        {
            if (type.Class == entity)
            {
                return type;
            }
        }

        return AddsOnDemand ? Describe(entity, entity.Name) : throw Unknown(entity.Name);
    }

    /// <summary>Null if this build does not know the key's type.</summary>
    public EntityType? Find(ReadOnlySpan<byte> key)
    {
        foreach (EntityType type in _all)
        {
            if (Ascii.Equals(EntityRequests.TypeOf(key), type.Name))
            {
                return type;
            }
        }

        return null;
    }

    public EntityException Unknown(string what) => new(
        EntityFailure.UnknownRequest,
        $"No entity type for {what} is registered in this build. Call AddEntity. Registered are: {string.Join(", ", _all.Select(type => type.Name).DefaultIfEmpty("none"))}.");

    private EntityType Describe(Type entity, string name)
    {
        try
        {
            _all.Add(new EntityType(this, entity, name));
            return _all[^1];
        }
        catch (NotSupportedException problem)
        {
            throw new ArgumentException($"{entity.Name} cannot be an entity. {problem.Message}", problem);
        }
    }
}
