using System.Reflection;
using System.Runtime.CompilerServices;

namespace ActorPhysics.Serialization.Json;

/// <summary>Checks that a context covers a type.</summary>
internal static class ContextRules
{
    /// <summary>Whether the program was compiled to native code, which keeps the fields of a type only on request.</summary>
    public static bool IsNative { get; } = !typeof(ContextRules).HasMetadataToken();

    /// <summary>The first member that the context cannot store as reflection does, with the remedy; null if there is none.</summary>
    public static string? ProblemOf(this ContextResolver context, Type type) => Find(context, type, TypeShape.NameOf(type), []);

    private static string? Find(ContextResolver context, Type type, string path, HashSet<Type> seen)
    {
        if (!seen.Add(type))
        {
            return null;
        }

        if (!context.Lists(type))
        {
            return $"{context.ContextType.Name} has no metadata for {path}. Add [JsonSerializable(typeof({TypeShape.NameOf(type)}))] to it.";
        }

        // The generator follows public members, and reflection supplies the rest.
        if (ContextResolver.HasReflection)
        {
            return null;
        }

        TypeShape shape = JsonContract.Of(context.Lenient).ShapeOf(type);
        if (Obstacle(context, shape) is { } obstacle)
        {
            return $"{path} cannot be stored without reflection: {obstacle}";
        }

        return shape.Kind is ShapeKind.Converted or ShapeKind.Scalar or ShapeKind.Text ? null : shape.Fields
            .Where(field => !field.IsConverted && !field.IsRuntimeDetail)
            .Select(field => Find(context, field.Field.FieldType, $"{path}.{field.Name}", seen))
            .Concat(shape.ItemTypes.Select(item => Find(context, item, $"{path}[]", seen)))
            .Concat(shape.DerivedTypes.Select(derived => Find(context, derived, TypeShape.NameOf(derived), seen)))
            .FirstOrDefault(problem => problem is not null);
    }

    private static string? Obstacle(ContextResolver context, TypeShape shape) => shape switch
    {
        { Info: null } => RoundTrip.Attempt(() => context.Lenient.GetTypeInfo(shape.Type))?.Message,
        _ when context.Renames(shape.Type) => $"UseStringEnumConverter would change its bytes. Remove that option from {context.ContextType.Name}.",
        { Collection.IsStack: true } when !RuntimeFeature.IsDynamicCodeSupported => "a stack would come back reversed. Use a list.",
        { Kind: ShapeKind.Object } when TypeShape.IsBaseLibrary(shape.Type) && shape.Type.Name != "KeyValuePair`2" => $"use a record in place of {TypeShape.NameOf(shape.Type)}.",
        { Kind: ShapeKind.Object } when IsNative && IsTrimmed(context, shape) =>
            $"its fields were trimmed. Add <TrimmerRootAssembly Include=\"{shape.Type.Assembly.GetName().Name}\" /> to the project.",
        _ => null,
    };

    /// <summary>A type that shows no fields may have none. Then it shows methods, or the context in its assembly shows fields.</summary>
    private static bool IsTrimmed(ContextResolver context, TypeShape shape) =>
        !shape.Type.IsAbstract && shape is { Fields: [], Ignored: [] }
        && !(shape.Type.Assembly == context.ContextType.Assembly && context.ContextType.GetFields(TypeShape.Declared).Length > 0)
        && (shape.Info!.Properties.Any(shape.Restores) || shape.Type.GetMethods(TypeShape.Declared).All(method => method.IsSpecialName));
}
