using System.Collections.Immutable;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Stored;

namespace ActorPhysics.Serialization.Graphs;

/// <summary>Builds the <see cref="Graph{T}"/> of a state's type, if copying its values is the same as storing and loading them.</summary>
internal sealed class GraphCompiler(StoredTypes types)
{
    // Two of these that differ never have the same JSON.
    private static readonly Type[] KeyTypes =
    [
        typeof(string), typeof(byte), typeof(sbyte), typeof(short), typeof(ushort), typeof(int), typeof(uint), typeof(long), typeof(ulong),
        typeof(Guid), typeof(DateOnly),
    ];

    private static readonly Type[] OtherScalars =
    [
        typeof(bool), typeof(char), typeof(float), typeof(double), typeof(decimal), typeof(DateTime), typeof(DateTimeOffset), typeof(TimeOnly),
        typeof(TimeSpan),
    ];

    private readonly Dictionary<Type, object> _objects = [];

    /// <summary>The classes and structs in a value. Null if it is more than data, and so may hold others too.</summary>
    public static Type[]? PartsOf(StoredCodec codec)
    {
        var compiler = new GraphCompiler(codec.Types);
        return compiler.Compile(codec.Type, codec.Root) is null ? null : [.. compiler._objects.Keys];
    }

    /// <summary>Returns a <c>Graph</c> of the type, or null.</summary>
    public object? Compile(Type type, StoredType stored) => stored switch
    {
        StoredNullable nullable when Nullable.GetUnderlyingType(type) is { } inner =>
            Create(typeof(NullableGraph<>), [inner], Compile(inner, nullable.Inner)),
        StoredObject owner => _objects.GetValueOrDefault(type) ?? CompileObject(type, owner),
        StoredCollection => CompileCollection(type),
        _ when (IsKey(type) || OtherScalars.Contains(type)) && stored.GetType() == typeof(StoredScalar<>).MakeGenericType(type) =>
            Create(typeof(ScalarGraph<>), [type], types.Options),
        _ => null,
    };

    private static bool IsKey(Type type) => type.IsEnum || KeyTypes.Contains(type);

    private static object? Create(Type generic, Type[] arguments, params object?[] parts) =>
        parts.Contains(null) ? null : Activator.CreateInstance(generic.MakeGenericType(arguments), parts);

    private static bool IsOnlyFields(StoredObject type) =>
        type is { IsOnlyData: true, NeedsCheck: false, ExtensionData: null, Shape.Type.IsAbstract: false }
        && type.Info is { PolymorphismOptions: null, OnSerializing: null, OnSerialized: null, OnDeserializing: null }
        && type.Properties.Length == type.Shape.Fields.Length
        && Array.TrueForAll(type.Properties, each => each is { IsWritten: true, MayBeUnset: false, TakesInitialComparer: false }
            && each.Field?.Field.FieldType == each.Member.Type);

    /// <summary>A set or dictionary that is stored without a comparer is loaded with that of its member's initial value.</summary>
    private static bool MayGetComparer(StoredObject type)
    {
        StoredProperty[] hashed = Array.FindAll(type.Properties, each => each.Value is StoredCollection { MayHaveComparer: true });
        bool hasComparer = false;
        return hashed.Length > 0 && (RoundTrip.Attempt(Look) is not null || hasComparer);

        void Look()
        {
            object initial = type.Factory.TwinFor([.. type.Factory.Parameters.Select(parameter => parameter.Default)]);
            hasComparer =
                Array.Exists(hashed, each => each.ValueIn(initial) is { } items && ((StoredCollection)each.Value).ComparerOf(items) is not null);
        }
    }

    private object? Compile(Type type) => Compile(type, types.Of(type));

    private object? CompileObject(Type type, StoredObject stored)
    {
        if (!IsOnlyFields(stored) || MayGetComparer(stored))
        {
            return null;
        }

        var graph = (IObjectGraph)Create(typeof(ObjectGraph<>), [type], stored)!;
        _objects.Add(type, graph);
        object?[] members = Array.ConvertAll(
            stored.Properties, each => Create(typeof(MemberGraph<,>), [type, each.Member.Type], each, Compile(each.Member.Type, each.Value)));
        if (members.Contains(null))
        {
            return null;
        }

        graph.SetMembers(members!);
        return graph;
    }

    private object? CompileCollection(Type type)
    {
        if (type.IsSZArray)
        {
            return Create(typeof(ArrayGraph<>), [type.GetElementType()!], Compile(type.GetElementType()!));
        }

        Type? generic = type.IsGenericType ? type.GetGenericTypeDefinition() : null;
        Type[] parts = type.GenericTypeArguments;
        Type? graph = generic == typeof(List<>) ? typeof(ListGraph<>)
            : generic == typeof(ImmutableArray<>) ? typeof(ImmutableArrayGraph<>)
            : generic == typeof(HashSet<>) ? typeof(SetGraph<>)
            : generic == typeof(Dictionary<,>) ? typeof(DictionaryGraph<,>)
            : null;
        bool isHashed = graph == typeof(SetGraph<>) || graph == typeof(DictionaryGraph<,>);
        return graph is null || (isHashed && !IsKey(parts[0])) ? null : Create(graph, parts, Array.ConvertAll(parts, Compile));
    }
}
