using System.Collections;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using ActorPhysics.Serialization.Code;

namespace ActorPhysics.Serialization.Json;

/// <summary>What can be said about a type without seeing a value.</summary>
internal static class TypeRules
{
    public const string Remedy = "Give it a [JsonConverter] or a simpler type, or mark it [JsonIgnore] if it is not part of the value.";

    /// <summary>The first member that no form can restore, with the remedy; null if there is none.</summary>
    public static string? ProblemOf(this JsonContract contract, Type type, bool allowsHashOrder = false) => Reach(contract, type)
        .Select(each => Problem(each.Shape, allowsHashOrder || contract.AllowsHashOrder) is { } problem ? $"{each.Path} is of type {TypeShape.NameOf(each.Shape.Type)}, {problem}" : null)
        .FirstOrDefault(problem => problem is not null);

    /// <summary>The first member of a payload that is declared as <see cref="object"/>, with the remedy; null if there is none.</summary>
    public static string? UntypedMemberOf(this JsonContract contract, Type type) => Reach(contract, type)
        .Where(each => each.Shape.Kind == ShapeKind.Box)
        .Select(each => $"{each.Path} is of type object and arrives as a JsonElement. Declare it as JsonElement, as its exact type, or as a base type with [JsonDerivedType].")
        .FirstOrDefault();

    /// <summary>The first writable member that plain JSON does not restore; null if there is none.</summary>
    public static string? LostByPlainForm(this JsonContract contract, Type type) => Reach(contract, type)
        .Select(each => each.Shape is { Kind: ShapeKind.Text } or { Collection.IsStack: true } ? each.Path
            : Array.Find(each.Shape.Fields, field => field is { IsVisible: true, IsRestored: false, Field.IsInitOnly: false }) is { } lost ? $"{each.Path}.{lost.Name}" : null)
        .FirstOrDefault(path => path is not null);

    /// <summary>Whether plain JSON writes a member that it does not read back.</summary>
    public static bool HasWrittenOnlyMember(this JsonContract contract, Type type) =>
        Reach(contract, type).Any(each => each.Shape.Fields.Any(field => field.WrittenOnlyAs is not null));

    /// <summary>Whether every value that <see cref="JsonContract.Guarded"/> writes without a replacement character reads back equal.</summary>
    /// <remarks>Native AOT has no IL to inspect, so there the caller must still check that constructors change nothing.</remarks>
    public static bool IsSimple(this JsonContract contract, Type type) => Reach(contract, type).All(each => each.Shape switch
    {
        { Kind: ShapeKind.Scalar or ShapeKind.Converted } => true,
        { Kind: ShapeKind.Collection, Collection: { HasComparer: false, IsStack: false } } shape => shape.Type.Name != "ICollection`1" && CanRead(shape),
        { Kind: ShapeKind.Object } shape => IsSimpleObject(shape),
        _ => false,
    });

    /// <summary>The type and the types of what it visibly holds. Private and get-only members may be rebuilt by a constructor, so only a value tells about them.</summary>
    private static IEnumerable<(TypeShape Shape, string Path)> Reach(JsonContract contract, Type root)
    {
        HashSet<Type> seen = [];
        var pending = new Queue<(Type Type, string Path)>([(root, TypeShape.NameOf(root))]);
        while (pending.TryDequeue(out (Type Type, string Path) next))
        {
            TypeShape shape = contract.ShapeOf(next.Type);
            if (!seen.Add(shape.Type))
            {
                continue;
            }

            yield return (shape, next.Path);
            IEnumerable<(Type, string)> parts = shape.Kind switch
            {
                ShapeKind.Collection or ShapeKind.Enumerable => shape.ItemTypes.Select(item => (item, $"{next.Path}[]")),
                ShapeKind.Object => shape.Fields
                    .Where(field => !field.IsConverted && (field.IsRestored || (field.IsVisible && (!field.Field.IsInitOnly || !shape.IsConstructible))))
                    .Select(field => (field.Field.FieldType, $"{next.Path}.{field.Name}"))
                    .Concat(shape.DerivedTypes.Select(derived => (derived, TypeShape.NameOf(derived)))),
                _ => [],
            };
            foreach ((Type, string) part in parts)
            {
                pending.Enqueue(part);
            }
        }
    }

    private static string? Problem(TypeShape shape, bool allowsHashOrder) => shape.Kind switch
    {
        ShapeKind.Converted => null,
        _ when !allowsHashOrder && (PayloadOptions.IsHashOrdered(shape.Type) || shape.Type == typeof(Hashtable)) => PayloadOptions.HashOrderProblem,
        _ when shape.Info is { Kind: JsonTypeInfoKind.Union } =>
            "a union, whose case JSON does not record. Give it a [JsonConverter], or use a base type "
            + "with [JsonDerivedType(typeof(Subtype), \"name\")] for each case.",
        ShapeKind.Unsupported => $"which JSON cannot hold. {Remedy}",
        ShapeKind.Enumerable when !shape.Type.IsArray && !CanRead(shape) => "a collection that cannot be rebuilt. Use a list, an array or a sorted collection.",
        ShapeKind.Object when shape.Type.IsAbstract => shape.IsConstructible || HasNamedSubtypes(shape) ? null
            : "which is abstract and names no subtypes. Use a concrete type, or add [JsonDerivedType(typeof(Subtype), \"name\")] for each subtype.",
        ShapeKind.Object when shape.Fields.Any(field => field.IsRuntimeDetail) && !(shape.IsConstructible && shape.Info!.Properties.Any(shape.Restores)) =>
            $"whose state is private to .NET. {Remedy}",
        ShapeKind.Object when !shape.IsConstructible && ObjectContracts.FactoryOf(shape) is null =>
            "which has no constructor that JSON can call. Add a parameterless one (it may be private), or a [JsonConstructor] whose parameters match its properties.",
        _ => null,
    };

    private static bool HasNamedSubtypes(TypeShape shape) => shape.Info!.PolymorphismOptions?.DerivedTypes.Any(each => each.TypeDiscriminator is not null) == true;

    private static bool CanRead(TypeShape shape)
    {
        try
        {
            return shape.Info is { } info && JsonSerializer.Deserialize(info.Kind == JsonTypeInfoKind.Dictionary ? "{}" : "[]", info) is not null;
        }
        catch (Exception fault) when (fault is NotSupportedException or InvalidOperationException or JsonException)
        {
            return false;
        }
    }

    private static bool IsSimpleObject(TypeShape shape)
    {
        JsonTypeInfo info = shape.Info!;
        bool ChangesNothing() => info.CreateObject is not null || !RuntimeFeature.IsDynamicCodeSupported || ConstructorCode.OnlyAssigns(shape);
        return (shape.Type.IsAbstract || (shape.IsConstructible && ChangesNothing()))
            && info is { OnDeserialized: null, PreferredPropertyObjectCreationHandling: null }
            && info.Options is { DefaultIgnoreCondition: JsonIgnoreCondition.Never, IgnoreReadOnlyProperties: false, IgnoreReadOnlyFields: false, ReferenceHandler: null }
            && info.Options.PreferredObjectCreationHandling == JsonObjectCreationHandling.Replace
            && info.PolymorphismOptions?.DerivedTypes.All(each => each.TypeDiscriminator is not null) != false
            && info.Properties.Count(shape.Restores) == shape.Fields.Length
            && shape.Fields.All(field => field is { IsRestored: true, IsAutomatic: true, Property: { ShouldSerialize: null, ObjectCreationHandling: null } });
    }
}
