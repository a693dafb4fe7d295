using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace ActorPhysics.Entities.Services;

/// <summary>
/// Finds the members of a reply that would hold a default in place of what the other system said. See docs/guide/entities-calls.md.
/// </summary>
internal sealed class ReplyCheck(JsonSerializerOptions options)
{
    // Protobuf's JSON leaves out the zero of an enum, which by its convention has such a name.
    private static readonly string[] NamesOfNoValue = ["None", "Unknown", "Unspecified"];

    private readonly StringComparer _names = options.PropertyNameCaseInsensitive ? StringComparer.OrdinalIgnoreCase : StringComparer.Ordinal;
    private readonly NullabilityInfoContext _nullability = new();

    /// <param name="declared">Says which items of a collection may be null. Without it, all may.</param>
    /// <exception cref="JsonException">Names the first such member.</exception>
    public void Require(JsonElement json, Type type, NullabilityInfo? declared, string path)
    {
        JsonTypeInfo info = options.GetTypeInfo(Nullable.GetUnderlyingType(type) ?? type);
        switch (info.Kind, json.ValueKind)
        {
            case (JsonTypeInfoKind.Object, JsonValueKind.Object):
                RequireObject(json, info, path);
                break;
            case (JsonTypeInfoKind.Enumerable, JsonValueKind.Array):
                RequireItems(json.EnumerateArray(), info.ElementType!, declared, $"{path}[]");
                break;
            case (JsonTypeInfoKind.Dictionary, JsonValueKind.Object):
                RequireKeys(json, info.KeyType!, path);
                RequireItems(json.EnumerateObject().Select(entry => entry.Value), info.ElementType!, declared, $"{path}[]");
                break;
            case (_, JsonValueKind.Number or JsonValueKind.String) when info.Type.IsEnum:
                RequireOneValue(json.Deserialize(info), json.ToString(), path);
                break;
            default:
                break;
        }
    }

    private void RequireItems(IEnumerable<JsonElement> items, Type type, NullabilityInfo? collection, string path)
    {
        NullabilityInfo? declared = collection?.ElementType ?? collection?.GenericTypeArguments.LastOrDefault(each => each.Type == type);
        foreach (JsonElement item in items)
        {
            if (item.ValueKind == JsonValueKind.Null && !type.IsValueType && declared is { ReadState: NullabilityState.NotNull })
            {
                throw new JsonException($"{path} is null. If the service may send that, make the items nullable.");
            }

            Require(item, type, declared, path);
        }
    }

    private static void RequireKeys(JsonElement json, Type type, string path)
    {
        foreach (JsonProperty entry in json.EnumerateObject())
        {
            if (type.IsEnum && Enum.TryParse(type, entry.Name, ignoreCase: true, out object? key))
            {
                RequireOneValue(key, entry.Name, $"A key of {path}");
            }
        }
    }

    /// <summary>System.Text.Json takes any number for an enum, also in quotes, and combines a list of names even if they are no flags.</summary>
    private static void RequireOneValue(object? value, string said, string path)
    {
        if (value is not Enum || IsFlags(value.GetType()))
        {
            return;
        }

        Type type = value.GetType();
        bool isListOfNames = said.Contains(',', StringComparison.Ordinal) && !HasOwnName(type, value, said);
        if (isListOfNames || !Enum.IsDefined(type, value))
        {
            throw new JsonException($"{path} is {said}, which is no value of {type.Name}.");
        }
    }

    private static bool HasOwnName(Type type, object value, string name) =>
        type.GetField(value.ToString()!)?.GetCustomAttribute<JsonStringEnumMemberNameAttribute>()?.Name == name;

    private void RequireObject(JsonElement json, JsonTypeInfo declared, string path)
    {
        object value = json.Deserialize(declared)!;
        IList<JsonPropertyInfo> members = options.GetTypeInfo(value.GetType()).Properties;
        Dictionary<string, JsonElement> given = json.EnumerateObject()
            .Where(each => each.Name != declared.PolymorphismOptions?.TypeDiscriminatorPropertyName)
            .DistinctBy(each => each.Name, _names)
            .ToDictionary(each => each.Name, each => each.Value, _names);
        string[] unknown = [.. given.Keys.Except(members.Select(member => member.Name), _names)];
        bool isNothingKnown = unknown.Length == given.Count;
        JsonElement[] unread = [.. unknown.Select(name => given[name])];
        foreach (JsonPropertyInfo member in members.Where(each => each is { Get: not null, IsExtensionData: false }))
        {
            string memberPath = $"{path}.{member.Name}";
            if (given.TryGetValue(member.Name, out JsonElement element))
            {
                RequireGiven(element, member, value, memberPath);
            }
            else if (Array.Find(unknown, name => IsSpeltAlike(name, member.Name)) is { } alike)
            {
                throw new JsonException($"{memberPath} is missing, but '{alike}' is there. Name it with [JsonPropertyName], or set a naming policy.");
            }
            else if (IsRead(member) && !MayBeMissing(member, value, unread, isNothingKnown))
            {
                throw new JsonException($"{memberPath} is missing. If the service may leave it out, make it nullable and give it no default.");
            }
        }

        if (isNothingKnown && unknown.Length > 0 && members.Any(IsRead) && !members.Any(member => member.IsExtensionData))
        {
            throw new JsonException($"{path} has '{unknown[0]}', and no member of {declared.Type.Name}.");
        }
    }

    private void RequireGiven(JsonElement json, JsonPropertyInfo member, object owner, string path)
    {
        if (member.CustomConverter is not null)
        {
            if (IsRead(member) && json.ValueKind is JsonValueKind.Number or JsonValueKind.String)
            {
                RequireOneValue(member.Get!(owner), json.ToString(), path);
            }

            return;
        }

        if (IsRead(member))
        {
            Require(json, member.PropertyType, NullabilityOf(member), path);
            return;
        }

        JsonElement computed = JsonSerializer.SerializeToElement(member.Get!(owner), member.PropertyType, options);
        JsonElement said = JsonSerializer.SerializeToElement(json.Deserialize(member.PropertyType, options), member.PropertyType, options);
        if (!JsonElement.DeepEquals(computed, said))
        {
            throw new JsonException($"{path} has no setter, and would differ from what the service sent.");
        }
    }

    private NullabilityInfo? NullabilityOf(JsonPropertyInfo member) => member.AttributeProvider switch
    {
        PropertyInfo property => _nullability.Create(property),
        FieldInfo field => _nullability.Create(field),
        _ => null,
    };

    /// <param name="unread">The values of the unknown members. Each may be the missing one under another name, or say why it is missing.</param>
    private static bool MayBeMissing(JsonPropertyInfo member, object owner, JsonElement[] unread, bool isNothingKnown)
    {
        object? initial = member.Get!(owner);
        bool isZero = initial is ValueType && initial.Equals(RuntimeHelpers.GetUninitializedObject(initial.GetType()));
        bool isEmpty = initial is IEnumerable items && !isZero && !items.Cast<object>().Any();
        bool isOptional = member.IsGetNullable || IsOmittedByDefault(member);
        if (!isOptional && member.AssociatedParameter is { IsMemberInitializer: false } parameter)
        {
            if (!parameter.HasDefaultValue)
            {
                return false;
            }

            isOptional = true;
        }

        if (isOptional)
        {
            return initial is null || isZero || isEmpty || (unread is [] && !isNothingKnown);
        }

        if (isNothingKnown || initial is null)
        {
            return false;
        }

        if (StructParameterOf(member) is { } skipped)
        {
            return skipped.HasDefaultValue && (skipped.DefaultValue?.Equals(initial) ?? isZero);
        }

        if (isZero && initial is Enum first && !MeansNoValue(first))
        {
            return false;
        }

        // Some services leave out what is zero, false or empty. An unknown member that holds nothing cannot hold the items of a collection.
        return isEmpty && initial is not string ? Array.TrueForAll(unread, HoldsNothing) : unread is [];
    }

    private static bool HoldsNothing(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Object => json.GetPropertyCount() == 0,
        JsonValueKind.Array => json.GetArrayLength() == 0,
        _ => json.ValueKind == JsonValueKind.Null,
    };

    private static bool MeansNoValue(Enum zero) => IsFlags(zero.GetType())
        || !Enum.IsDefined(zero.GetType(), zero)
        || Array.Exists(NamesOfNoValue, name => zero.ToString().EndsWith(name, StringComparison.OrdinalIgnoreCase));

    /// <summary>System.Text.Json fills a struct without calling its constructor, so the defaults of its parameters do not apply either.</summary>
    private static ParameterInfo? StructParameterOf(JsonPropertyInfo member) =>
        member is { DeclaringType.IsValueType: true, AttributeProvider: MemberInfo declared }
            ? member.DeclaringType.GetConstructors().SelectMany(constructor => constructor.GetParameters())
                .FirstOrDefault(parameter => declared.Name.Equals(parameter.Name, StringComparison.OrdinalIgnoreCase))
            : null;

    private static bool IsOmittedByDefault(JsonPropertyInfo member) =>
        member.Options.DefaultIgnoreCondition == JsonIgnoreCondition.WhenWritingDefault
        || member.AttributeProvider?.IsDefined(typeof(JsonIgnoreAttribute), inherit: false) == true;

    private static bool IsRead(JsonPropertyInfo member) => member.Set is not null || member.AssociatedParameter is not null;

    private static bool IsSpeltAlike(string one, string other) => LettersOf(one).SequenceEqual(LettersOf(other));

    private static IEnumerable<char> LettersOf(string name) => name.Where(char.IsLetterOrDigit).Select(char.ToUpperInvariant);

    private static bool IsFlags(Type type) => type.IsDefined(typeof(FlagsAttribute), inherit: false);
}
