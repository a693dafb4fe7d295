using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using ActorPhysics.Serialization.Code;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Inspection;

/// <summary>What the fields of a user's machine class are for, judged from its code. See docs/design/state-checks.md.</summary>
internal sealed class MachineLayout
{
    private const int MaxCapturedObjects = 20_000;

    private static readonly ConcurrentDictionary<Type, Lazy<MachineLayout?>> ByType = new();

    private readonly FieldInfo[] _changed;
    private readonly Type[]? _mutatedTypes;

    private MachineLayout(Type type)
    {
        var numbers = new FieldNumbers();
        Type contract = EngineTypes.ContractOf(type);
        FieldFlow FlowOf(string name) => FieldFlow.Of(type, numbers, [FieldFlow.Resolve(contract.GetMethod(name)!, type)!]);
        (FieldFlow apply, FieldFlow query, FieldFlow capture, FieldFlow restore) = (FlowOf("Apply"), FlowOf("Query"), FlowOf("Capture"), FlowOf("Restore"));
        FieldFlow constructors = FieldFlow.Of(type, numbers, type.GetConstructors(TypeShape.Declared));
        FieldFlow moves = FieldFlow.Of(type, numbers, type.GetMethods(TypeShape.Declared).Where(each => each.Name.EndsWith("Partition", StringComparison.Ordinal) || each.Name.EndsWith("Absorb", StringComparison.Ordinal)));

        FieldInfo[] own = FieldGraph.Of(type).Fields;
        FieldSet all = numbers.Of(own);

        // A machine that hands itself to a serializer names no field.
        FieldSet captured = capture.Mentioned.Overlaps(all) || (capture.IsComplete && type.GetProperties().Length + type.GetFields().Length == 0) ? capture.Mentioned : all;
        FieldSet restored = restore.IsComplete && (restore.Mentioned.Overlaps(all) || captured != all) ? restore.Mentioned : all;
        FieldSet stored = captured & restored;
        FieldSet services = numbers.Of(own.Where(field => IsService(field, type))) - stored;
        FieldSet caches = (numbers.Of([.. numbers.All.Where(IsNamedAsCache)]) | query.Written) - (stored & all) - services;
        FieldSet changing = ((apply.Written | apply.Initialized) - caches - services) | (stored & all);
        FieldSet read = Influencing(apply.Output | query.Output | (stored & all), changing, [.. apply.Edges, .. query.Edges]) & changing;

        // A query cannot refill what it does not write.
        FieldSet doubtful = (read & apply.Refilled) - query.Output - stored;
        FieldInfo[] Those(IEnumerable<FieldInfo> fields, FieldSet set) => [.. fields.Where(field => set.Overlaps(numbers.Of(field)))];
        FieldInfo[] inner =
            [.. numbers.All.Where(field => !type.IsAssignableTo(field.DeclaringType) && FieldGraph.Of(field.DeclaringType!).Fields.Contains(field))];
        Type[] projected = [.. Those(inner, capture.Mentioned).Select(field => field.DeclaringType!)];

        State = Those(own, read - doubtful);
        _changed = Those(own, read | (caches & apply.Written));
        Unstored = Those(own, read - doubtful - stored);
        Unrestored = [.. Unstored.Where(field => !restored.Overlaps(numbers.Of(field)) || (!captured.Overlaps(numbers.Of(field)) && GetsOnlyDefaults(field, capture, restore)))];
        Doubtful = Those(own, doubtful);
        Constructed = Those(own, constructors.Edges.Where(edge => !edge.From.IsEmpty).Aggregate(default(FieldSet), (set, edge) => set | edge.Into));
        UncapturedMembers = [.. Those(inner, read - doubtful - capture.Mentioned).Where(field => projected.Contains(field.DeclaringType))];
        QueryMayWrite = !query.IsComplete || query.Writes.Exists(write => !write.Path.Overlaps(all - stored));
        Queried = [.. Those(own, (stored - capture.Written) & (query.IsComplete ? query.Mentioned : all))
            .Where(field => query.Written.Overlaps(numbers.Of(field)) || !FieldGraph.Of(field.FieldType).IsDeeplyImmutable)];
        LazyMembers = [.. Those(inner, query.Written).Where(field => IsNamedAsCache(field) || (!field.IsPublic && !field.Name.StartsWith('<')
            && (!field.FieldType.IsValueType || field.FieldType == typeof(bool) || Nullable.GetUnderlyingType(field.FieldType) is not null) && !field.IsInitOnly))];
        _mutatedTypes = apply.IsComplete ? [.. apply.MutatedTypes.Union(moves.MutatedTypes)] : null;
        CaptureVaries = capture.Varies;
    }

    /// <summary>What a fork must have a copy of.</summary>
    public FieldInfo[] State { get; }

    /// <summary>Commands change them and results depend on them, but Capture or Restore does not name them.</summary>
    public FieldInfo[] Unstored { get; }

    /// <summary>Those of <see cref="Unstored"/> that Restore surely leaves alone or resets.</summary>
    public FieldInfo[] Unrestored { get; }

    /// <summary>As <see cref="Unstored"/>, but filled the way a cache is.</summary>
    public FieldInfo[] Doubtful { get; }

    /// <summary>Those that a constructor computes from its arguments.</summary>
    public FieldInfo[] Constructed { get; }

    /// <summary>Fields of the state's objects that results depend on, and that Capture passes over although it takes others of the same object.</summary>
    public FieldInfo[] UncapturedMembers { get; }

    /// <summary>The stored fields that a query could change.</summary>
    public FieldInfo[] Queried { get; }

    /// <summary>Private fields of the state's objects that a query fills on demand.</summary>
    public FieldInfo[] LazyMembers { get; }

    /// <summary>Whether the code of Query shows a write that is not to a cache or a counter.</summary>
    public bool QueryMayWrite { get; }

    /// <summary>Whether Capture reads a clock or makes an id.</summary>
    public bool CaptureVaries { get; }

    /// <summary>Null for our own machines, and if the code cannot be read, as under Native AOT.</summary>
    public static MachineLayout? OfClass(Type machine) => RuntimeFeature.IsDynamicCodeSupported
        ? ByType.GetOrAdd(machine, static type => new(() => LibraryCalls.IsOurs(type) ? null : RoundTrip.OrNull(() => new MachineLayout(type)))).Value
        : null;

    public static MachineLayout? Of(object machine) => OfClass(IWrapper.InstanceOf(machine).GetType());

    /// <summary>Whether the value holds an object of the machine that commands change in place.</summary>
    public static bool CommandsChange(object machine, object? value) => Of(machine) is { } layout
        && (ReferenceEquals(value, IWrapper.InstanceOf(machine))
            || RoundTrip.OrNull(() => layout.SharedBetween(IWrapper.InstanceOf(machine), [value], MaxCapturedObjects)) is not null);

    /// <summary>The values of a copy's fields that commands change.</summary>
    public IEnumerable<object?> ValuesIn(object copy) => _changed.Select(field => field.GetValue(copy));

    /// <summary>An object that commands change, and that both the machine and one of the values lead to; null if none was found.</summary>
    /// <returns>The machine's field that leads to it, and its type.</returns>
    public string? SharedBetween(object machine, IEnumerable<object?> values, int maxObjects)
    {
        if (_mutatedTypes is [])
        {
            return null;
        }

        var holders = new Dictionary<object, FieldInfo>(ReferenceEqualityComparer.Instance);
        foreach (FieldInfo field in _changed.Where(each => !FieldGraph.Of(each.FieldType).IsDeeplyImmutable))
        {
            Walk(field.GetValue(machine), found => _ = _mutatedTypes?.Any(type => type.IsInstanceOfType(found)) != false && found is not Array { Length: 0 } && holders.TryAdd(found, field));
        }

        string? shared = null;
        foreach (object? value in holders.Count == 0 ? [] : values)
        {
            Walk(value, found =>
                shared ??= holders.TryGetValue(found, out FieldInfo? field)
                    ? $"a {TypeShape.NameOf(found.GetType())} of {TypeShape.PathOf(field)}"
                    : null);
        }

        return shared;

        void Walk(object? value, Action<object> onMutable) => new FieldWalk(maxObjects) { SkipsImmutable = true, OnMutable = onMutable }.Hash(value);
    }

    /// <summary>Whether Restore takes the field from a member of the snapshot that Capture leaves at its default, and from no other.</summary>
    private static bool GetsOnlyDefaults(FieldInfo field, FieldFlow capture, FieldFlow restore)
    {
        FieldNumbers numbers = capture.Numbers;
        FieldSet sources = restore.Edges.Where(edge => edge.Into.Overlaps(numbers.Of(field))).Aggregate(default(FieldSet), (all, edge) => all | edge.From);
        Type[] created = [.. numbers.All.Where(each => capture.Initialized.Overlaps(numbers.Of(each))).Select(each => each.DeclaringType!)];
        FieldSet filled = capture.Fed | (capture.Mentioned - capture.Initialized);
        return capture.IsComplete && !sources.Overlaps(filled)
            && numbers.All.Where(member => created.Contains(member.DeclaringType) && !filled.Overlaps(numbers.Of(member))).Any(member =>
                sources.Overlaps(numbers.Of(member))
                    || TypeShape.NameOf(member).Equals(TypeShape.NameOf(field).TrimStart('_'), StringComparison.OrdinalIgnoreCase));
    }

    private static bool IsNamedAsCache(FieldInfo field) => field.Name.Contains("cache", StringComparison.OrdinalIgnoreCase) || field.Name.Contains("scratch", StringComparison.OrdinalIgnoreCase);

    private static bool IsService(FieldInfo field, Type machine) => field.FieldType is { IsValueType: false } type && type != typeof(string)
        && ((type.IsInterface && !type.IsAssignableTo(typeof(System.Collections.IEnumerable)))
            || (TypeShape.Lineage(machine).SelectMany(each => each.GetConstructors()).SelectMany(each => each.GetParameters()).Any(each => each.ParameterType.IsAssignableTo(type))));

    /// <summary>Adds the fields whose values flow into a field of the state that is in the set.</summary>
    private static FieldSet Influencing(FieldSet set, FieldSet state, (FieldSet From, FieldSet Into)[] edges)
    {
        FieldSet more = edges.Where(edge => edge.Into.Overlaps(set & state)).Aggregate(set, (all, edge) => all | (edge.From - edge.Into));
        return more == set ? set : Influencing(more, state, edges);
    }
}
