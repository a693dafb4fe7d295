using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using ActorPhysics.Serialization.Code;

namespace ActorPhysics.Serialization.Json;

/// <summary>One instance field, and the property that it backs if the compiler made it for one.</summary>
internal sealed class FieldShape
{
    // Private fields of these types serve an object without being part of its value.
    private static readonly string[] ServicePrefixes =
    [
        "System.Lazy`", "System.WeakReference", "System.Threading.", "System.IO.TextWriter", "System.Diagnostics.", "System.Buffers.", "System.Reflection.",
        "System.Text.RegularExpressions.", "System.Text.Encoding", "System.Text.Json.JsonSerializerOptions", "System.Globalization.",
        "System.Security.", "Microsoft.Extensions.",
    ];

    private TypeShape? _valueShape;

    public FieldShape(FieldInfo field, TypeShape owner)
    {
        Field = field;
        Name = TypeShape.NameOf(field);
        Label = $"{TypeShape.NameOf(owner.Type)}.{Name}";
        Type declaring = field.DeclaringType!;
        PropertyInfo[] properties = declaring.GetProperties(TypeShape.Declared);
        string bare = Name.StartsWith("m_", StringComparison.Ordinal) ? Name[2..] : Name.TrimStart('_');
        PropertyInfo? namesake = Array.Find(properties, each => each.Name.Equals(bare, StringComparison.OrdinalIgnoreCase));
        bool isBaseLibrary = TypeShape.IsBaseLibrary(declaring);
        PropertyInfo? backed = isBaseLibrary && !field.IsPublic ? namesake
            : field.Name.StartsWith('<') ? Array.Find(properties, each => each.Name == Name) : null;
        Member = backed ?? (MemberInfo)field;
        Property = ContractOf(Member, owner);
        IsVisible = field.IsPublic || backed?.GetMethod?.IsPublic == true || Property is not null;
        IsRestored = Property is not null && owner.Restores(Property);
        IsConverted = Property?.CustomConverter is not null || Member.IsDefined(typeof(JsonConverterAttribute));
        IsAutomatic = backed is null || backed.GetAccessors(nonPublic: true).All(each => each.IsDefined(typeof(CompilerGeneratedAttribute)));
        IsRuntimeDetail = isBaseLibrary && !field.IsPublic && !IsRestored && !(declaring.IsValueType && backed?.PropertyType == field.FieldType);
        IsBesideItems = !isBaseLibrary && (IsVisible || (field.IsInitOnly && ScalarConverters.IsSimple(field.FieldType)));
        WrittenOnlyAs = !IsRestored && namesake is not null && ContractOf(namesake, owner) is { Get: not null } shown && !owner.Restores(shown) ? shown.Name : null;

        bool isRemoved = owner.Kind == ShapeKind.Object && backed?.GetMethod?.IsPublic == true
            && !owner.Info!.Properties.Any(each => (each.AttributeProvider as MemberInfo)?.Name == backed.Name);
        bool isOptedOut = isRemoved || OptsOut(field) || OptsOut(Member) || (Property is null && namesake is not null && OptsOut(namesake));
        IsOptedOut = isOptedOut || (!IsRestored && field.IsDefined(typeof(NonSerializedAttribute)));
        IsIgnored = IsOptedOut || (!IsVisible && (IsService(field.FieldType) || IsHashCode(field)));
    }

    public FieldInfo Field { get; }

    /// <summary>What the user declared: the property or the field.</summary>
    public MemberInfo Member { get; }
    public string Name { get; }
    public string Label { get; }

    /// <summary>Its place in the plain contract, if it has one.</summary>
    public JsonPropertyInfo? Property { get; }
    public bool IsVisible { get; }

    /// <summary>Whether plain JSON writes it and reads it back.</summary>
    public bool IsRestored { get; }
    public bool IsConverted { get; }
    public bool IsIgnored { get; }

    /// <summary>Whether it is ignored because the user says so.</summary>
    public bool IsOptedOut { get; }

    /// <summary>Whether no user code runs when it is read or set.</summary>
    public bool IsAutomatic { get; }

    /// <summary>A private field of the base library. It is never stored, because another version of .NET may not have it.</summary>
    public bool IsRuntimeDetail { get; }

    /// <summary>In a user's collection class: data of its own, as opposed to the storage of its items.</summary>
    public bool IsBesideItems { get; }

    /// <summary>The name under which plain JSON writes it without reading it back; otherwise null.</summary>
    public string? WrittenOnlyAs { get; }

    /// <summary>Cached, because a snapshot asks for it once for every object.</summary>
    public TypeShape ValueShape(JsonContract contract) => _valueShape ??= contract.ShapeOf(Field.FieldType);

    private static JsonPropertyInfo? ContractOf(MemberInfo member, TypeShape owner) =>
        owner.Info?.Properties.FirstOrDefault(each => each.AttributeProvider is MemberInfo source && source.HasSameMetadataDefinitionAs(member));

    private static bool OptsOut(MemberInfo member) =>
        member.GetCustomAttribute<JsonIgnoreAttribute>()?.Condition is JsonIgnoreCondition.Always or JsonIgnoreCondition.WhenWriting or JsonIgnoreCondition.WhenReading;

    private static bool IsService(Type type) => type.IsPointer || type.IsAssignableTo(typeof(Delegate))
        || ServicePrefixes.Any(prefix => type.FullName?.StartsWith(prefix, StringComparison.Ordinal) == true);

    /// <summary>A cached hash code is valid in one process only.</summary>
    private static bool IsHashCode(FieldInfo field) =>
        (field.FieldType == typeof(int) || field.FieldType == typeof(int?)) && field.Name.Contains("hash", StringComparison.OrdinalIgnoreCase)
        && field.DeclaringType!.GetMethod(nameof(GetHashCode), TypeShape.Declared, []) is { } method && !method.IsDefined(typeof(CompilerGeneratedAttribute))
        && (ContextRules.IsNative || MethodCode.HasTokenOf(method, field));
}
