using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Schedules;

namespace ActorPhysics.Entities.Types;

/// <summary>The entity types of one build. Filled before the node starts.</summary>
internal sealed class EntityTypes
{
    private const int LongestName = 64;

    // The registry lies in a lower layer, and is what every host and test cluster takes.
    private static readonly ConditionalWeakTable<StateMachineRegistry, EntityTypes> ByRegistry = [];

    private readonly List<EntityType> _all = [];
    private readonly ConcurrentDictionary<(string Name, Type? State), EntityType> _contracts = [];

    public IReadOnlyList<EntityType> All => _all;

    public SortedDictionary<string, DeclaredSchedule> Schedules { get; } = new(StringComparer.Ordinal);

    /// <summary>The types whose data no code needs any more.</summary>
    public HashSet<string> Removed { get; } = new(StringComparer.Ordinal);

    /// <summary>In a unit test, the receivers of messages need no registration.</summary>
    public bool AddsOnDemand { get; init; }

    /// <summary>Whether this process knows entities only by their names, requests and states.</summary>
    public bool HasOnlyContracts { get; init; }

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
        RequireTypeName(name);
        return _all.Find(each => each.Name == name || each.Class == entity) is { } taken
            ? throw new ArgumentException($"{taken.Class.Name} is registered as '{taken.Name}' already.", nameof(name))
            : Describe(entity, name);
    }

    public void AddRemoved(string name)
    {
        RequireTypeName(name);
        Removed.Add(name);
    }

    public void AddSchedule(string name, DeclaredSchedule schedule)
    {
        RequireName(name, "a schedule");
        if (!_all.Exists(type => type.Class == schedule.Receiver))
        {
            throw new ArgumentException($"Call AddEntity<{schedule.Receiver.Name}> before you add the schedule '{name}'.", nameof(name));
        }

        if (!Schedules.TryAdd(name, schedule))
        {
            throw new ArgumentException($"There is a schedule '{name}' already.", nameof(name));
        }

        if (Schedules.Count == 1)
        {
            Add(typeof(ScheduleEntity), ScheduleEntity.TypeName);
        }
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

    /// <summary>The registered type of that name. In a client that has only the contracts, any name will do.</summary>
    /// <param name="state">Null if no state is read.</param>
    public EntityType Require(string name, Type? state = null)
    {
        RequireTypeName(name);
        try
        {
            return HasOnlyContracts
                ? _contracts.GetOrAdd((name, state), static (each, types) => new EntityType(types, each.Name, each.State), this)
                : _all.Find(type => type.Name == name) ?? throw Unknown($"'{name}'");
        }
        catch (NotSupportedException problem)
        {
            throw new ArgumentException($"{state?.Name} cannot be a state. {problem.Message}", problem);
        }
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
        HasOnlyContracts ? $"This client has no entity classes, so it needs the name of the type for {what}, as in Get(\"order\", id)." :
        $"No entity type for {what} is registered in this build. Call AddEntity. Registered are: {string.Join(", ", _all.Select(type => type.Name).DefaultIfEmpty("none"))}.");

    private static void RequireTypeName(string name)
    {
        foreach (string part in name?.Split('@', 2) ?? [""])
        {
            RequireName(part, "an entity type");
        }
    }

    private static void RequireName(string name, string subject)
    {
        if (name is not { Length: > 0 and <= LongestName }
            || !name.All(each => char.IsAsciiLetterLower(each) || char.IsAsciiDigit(each) || each is '-' or '.'))
        {
            throw new ArgumentException($"'{name}' is no name for {subject}: use 1 to {LongestName} of a-z, 0-9, '-' and '.'.", nameof(name));
        }
    }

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
