using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace ActorPhysics.Entities.Services;

/// <summary>Finds the members of a reply that would hold a default in place of what the other system said. See docs/entities-calls.md.</summary>
internal sealed class ReplyCheck(JsonSerializerOptions options)
{
    private readonly StringComparer _names = options.PropertyNameCaseInsensitive ? StringComparer.OrdinalIgnoreCase : StringComparer.Ordinal;

    /// <exception cref="JsonException">Names the first such member.</exception>
    public void Require(JsonElement json, Type type, string path)
    {
        JsonTypeInfo info = options.GetTypeInfo(Nullable.GetUnderlyingType(type) ?? type);
        switch (info.Kind, json.ValueKind)
        {
            case (JsonTypeInfoKind.Object, JsonValueKind.Object):
                RequireObject(json, info, path);
                break;
            case (JsonTypeInfoKind.Enumerable, JsonValueKind.Array):
                foreach (JsonElement item in json.EnumerateArray())
                {
                    Require(item, info.ElementType!, $"{path}[]");
                }

                break;
            case (JsonTypeInfoKind.Dictionary, JsonValueKind.Object):
                foreach (JsonProperty entry in json.EnumerateObject())
                {
                    Require(entry.Value, info.ElementType!, $"{path}[]");
                }

                break;
            case (_, JsonValueKind.Number) when IsUndefinedEnum(json, info):
                throw new JsonException($"{path} is {json}, which is no value of {info.Type.Name}.");
            default:
                break;
        }
    }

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
            else if (IsRead(member) && !MayBeMissing(member, value, hasUnknown: unknown.Length > 0, isNothingKnown))
            {
                throw new JsonException($"{memberPath} is missing. If the service may leave it out, make it nullable.");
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
            return;
        }

        if (IsRead(member))
        {
            Require(json, member.PropertyType, path);
            return;
        }

        JsonElement computed = JsonSerializer.SerializeToElement(member.Get!(owner), member.PropertyType, options);
        JsonElement said = JsonSerializer.SerializeToElement(json.Deserialize(member.PropertyType, options), member.PropertyType, options);
        if (!JsonElement.DeepEquals(computed, said))
        {
            throw new JsonException($"{path} has no setter, and would differ from what the service sent.");
        }
    }

    private static bool MayBeMissing(JsonPropertyInfo member, object owner, bool hasUnknown, bool isNothingKnown)
    {
        if (member.IsGetNullable || IsOmittedByDefault(member))
        {
            return true;
        }

        if (member.AssociatedParameter is { IsMemberInitializer: false } parameter)
        {
            return parameter.HasDefaultValue;
        }

        if (isNothingKnown || member.Get!(owner) is not { } initial)
        {
            return false;
        }

        bool isZero = member.PropertyType.IsValueType && initial.Equals(RuntimeHelpers.GetUninitializedObject(member.PropertyType));
        if (StructParameterOf(member) is { } skipped)
        {
            return skipped.HasDefaultValue && (skipped.DefaultValue?.Equals(initial) ?? isZero);
        }

        // Some services leave out what is zero, false or empty. Beside an unknown member, it may as well have another name.
        bool isEmpty = isZero || (initial is IEnumerable items && !items.Cast<object>().Any());
        return !isEmpty || !hasUnknown;
    }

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

    private static bool IsUndefinedEnum(JsonElement json, JsonTypeInfo info) =>
        info.Type.IsEnum && !info.Type.IsDefined(typeof(FlagsAttribute), inherit: false) && !Enum.IsDefined(info.Type, json.Deserialize(info)!);
}
