using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace ActorPhysics.Serialization.Json;

/// <summary>Changes the serializer's contract of a class or struct for the forms that are not plain.</summary>
internal static class ObjectContracts
{
    // CreateJsonPropertyInfo calls this constructor by reflection.
    [DynamicDependency(DynamicallyAccessedMemberTypes.NonPublicConstructors, "System.Text.Json.Serialization.Metadata.JsonPropertyInfo`1", "System.Text.Json")]
    public static void Extend(JsonTypeInfo info, JsonContract contract, JsonForm form)
    {
        if (!RuntimeFeature.IsDynamicCodeSupported && info.Kind is JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary && CollectionKind.Of(info.Type) is { } kind)
        {
            info.OnDeserialized = collection => RequireNoCopies(kind, collection);
        }

        if (info.Kind != JsonTypeInfoKind.Object || Nullable.GetUnderlyingType(info.Type) is not null)
        {
            return;
        }

        // The serializer supports these settings only with its own collection converters.
        info.PreferredPropertyObjectCreationHandling = JsonObjectCreationHandling.Replace;
        foreach (JsonPropertyInfo property in info.Properties)
        {
            property.ObjectCreationHandling = null;
            property.NumberHandling = CollectionKind.Of(property.PropertyType) is null ? property.NumberHandling : null;
        }

        TypeShape shape = contract.ShapeOf(info.Type);
        if (form == JsonForm.Fields && !info.Type.IsAbstract)
        {
            AddFields(info, shape, contract);
        }

        KeepSharing(info, shape);
    }

    /// <summary>Creates an instance whose fields are then set. Null if that would leave an ignored field without its initial value.</summary>
    public static Func<object>? FactoryOf(TypeShape shape)
    {
        if (shape.Type.GetConstructor(TypeShape.Declared, []) is { } constructor)
        {
            return () => constructor.Invoke(BindingFlags.DoNotWrapExceptions, null, null, null);
        }

        return shape.Ignored.Length == 0 ? () => RuntimeHelpers.GetUninitializedObject(shape.Type) : null;
    }

    private static void AddFields(JsonTypeInfo info, TypeShape shape, JsonContract contract)
    {
        if (!shape.IsConstructible && FactoryOf(shape) is { } create)
        {
            info.CreateObject = create;
        }

        // Computed properties are left out: they would repeat the fields at every level of a tree.
        JsonPropertyInfo[] restored = [.. shape.Info?.Properties.Where(shape.Restores) ?? []];
        foreach (JsonPropertyInfo computed in info.Properties.Where(each => each.Get is not null && !restored.Any(kept => kept.Name == each.Name)).ToArray())
        {
            info.Properties.Remove(computed);
        }

        foreach (FieldShape field in shape.Fields)
        {
            if (field.IsRestored)
            {
                JsonPropertyInfo property = info.Properties.First(each => each.Name == field.Property!.Name);
                property.ShouldSerialize = static (_, _) => true;
                if (property.Set is { } set && CollectionKind.Of(field.Field.FieldType) is { HasComparer: true })
                {
                    property.Set = (owner, value) => set(owner, WithInitialComparer(field.Field, owner, value));
                }
            }
            else if (!field.IsRuntimeDetail && (field.IsConverted || contract.ProblemOf(field.Field.FieldType, allowsHashOrder: !field.IsVisible) is null))
            {
                JsonPropertyInfo[] accessors = [.. restored.Where(each => !shape.Fields.Any(other => other.Property == each))];
                JsonPropertyInfo property = PropertyFor(field, info, accessors);

                // Without a constructor no initializer runs, so a field that is newer than the document would be null.
                property.IsRequired = !shape.IsConstructible && shape.Type.GetConstructor(TypeShape.Declared, []) is null && accessors.Length == 0
                    && !field.Field.FieldType.IsValueType && new NullabilityInfoContext().Create(field.Field).ReadState == NullabilityState.NotNull;
                info.Properties.Add(property);
            }
        }
    }

    /// <param name="accessors">Properties with handwritten accessors. A field that one of them stores is not written a second time.</param>
    public static JsonPropertyInfo PropertyFor(FieldShape field, JsonTypeInfo info, JsonPropertyInfo[] accessors)
    {
        string name = field.Property?.Name ?? field.Member.GetCustomAttribute<JsonPropertyNameAttribute>()?.Name
            ?? info.Options.PropertyNamingPolicy?.ConvertName(field.Name) ?? field.Name;
        while (info.Properties.Any(each => each.Name.Equals(name, StringComparison.OrdinalIgnoreCase)))
        {
            name = "#" + name;
        }

        JsonPropertyInfo property = info.CreateJsonPropertyInfo(field.Field.FieldType, name);
        property.AttributeProvider = field.Member;
        property.Get = field.Field.GetValue;
        property.Set = (owner, value) => field.Field.SetValue(owner, WithInitialComparer(field.Field, owner, value));
        property.ShouldSerialize = (owner, value) => value is null or string || !accessors.Any(each => ReferenceEquals(each.Get!(owner), value));
        property.Order = int.MaxValue;
        property.CustomConverter = field.Property?.CustomConverter ?? field.Member.GetCustomAttribute<JsonConverterAttribute>() switch
        {
            { ConverterType: { } type } => (JsonConverter?)Activator.CreateInstance(type),
            var attribute => attribute?.CreateConverter(field.Field.FieldType),
        };
        return property;
    }

    /// <summary>A custom comparer is not stored, but the member's initializer may have supplied it.</summary>
    private static object? WithInitialComparer(FieldInfo field, object owner, object? value) =>
        value is not null && CollectionKind.Of(field.FieldType) is { HasComparer: true } kind && field.GetValue(owner) is { } initial
        && kind.ComparerOf(initial) is { } comparer && Comparers.IsCustom(comparer)
            ? kind.Build(kind.EntriesOf(value)!, comparer)
            : value;

    /// <summary>The serializer's own collection converters do not replace the copy of a shared object.</summary>
    private static void RequireNoCopies(CollectionKind kind, object collection)
    {
        DocumentContext context = DocumentContext.Current;
        if (context.HasCopies && kind.EntriesOf(collection)!.Any(entry => context.Original(entry.Key) != entry.Key || context.Original(entry.Value) != entry.Value))
        {
            throw new JsonException($"Under Native AOT the items of a {TypeShape.NameOf(kind.Type)} cannot be shared objects. Refer to them by key.");
        }
    }

    private static void KeepSharing(JsonTypeInfo info, TypeShape shape)
    {
        if (shape.HasIdentity)
        {
            JsonPropertyInfo id = info.CreateJsonPropertyInfo(typeof(int), "#");
            id.Get = static owner => DocumentContext.Current.Fingerprint?.IdOf(owner) ?? 0;
            id.Set = static (owner, value) => DocumentContext.Current.Identify(owner, (int)value!);
            id.ShouldSerialize = static (_, value) => value is not 0;
            info.Properties.Add(id);
        }

        FieldInfo[] references = [.. shape.Fields.Select(each => each.Field).Where(each => !each.FieldType.IsValueType)];
        Action<object>? ofUser = info.OnDeserialized;
        info.OnDeserialized = owner =>
        {
            DocumentContext context = DocumentContext.Current;
            foreach (FieldInfo field in context.HasCopies ? references : [])
            {
                field.SetValue(owner, context.Original(field.GetValue(owner)));
            }

            ofUser?.Invoke(owner);
        };
    }
}
