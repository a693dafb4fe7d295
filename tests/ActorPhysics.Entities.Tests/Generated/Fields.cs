using System.Collections;
using System.Collections.Immutable;
using System.Globalization;
using System.Reflection;

namespace ActorPhysics.Entities.Tests.Generated;

/// <summary>The base of each generated state.</summary>
public abstract class GeneratedState
{
    public int Visits { get; set; }

    public abstract object Fill();
}

/// <summary>Sets and describes objects by plain reflection. It uses no code of the product.</summary>
public static class Fields
{
    public static void Set(object owner, string member, object? value) =>
        All(owner.GetType()).Single(each => NameOf(each).Equals(member, StringComparison.OrdinalIgnoreCase)).SetValue(owner, value);

    /// <summary>One line for each single value and comparer, with the path to it.</summary>
    public static IEnumerable<string> Describe(object? value, string path = "") => value switch
    {
        null or ImmutableArray<int> { IsDefault: true } => [$"{path} = null"],
        string text => [$"{path} = text {string.Join(' ', text.Select(unit => (int)unit))}"],
        DateTime or DateTimeOffset => [$"{path} = {value:O}"],
        IFormattable or bool => [string.Create(CultureInfo.InvariantCulture, $"{path} = {value}")],
        IEnumerable items => items.Cast<object>().SelectMany((item, place) => Describe(item, $"{path}[{place}]"))
            .Append($"{path} has {RulesOf(items)}"),
        _ => All(value.GetType()).SelectMany(field => Describe(field.GetValue(value), $"{path}.{NameOf(field)}")),
    };

    private static string RulesOf(IEnumerable items) =>
        items.GetType().GetProperty("Comparer")?.GetValue(items) is { } comparer ? $"{items.GetType().Name} {comparer.GetType().Name}" : "an order";

    private static IEnumerable<FieldInfo> All(Type? type) => type is null || type == typeof(GeneratedState)
        ? []
        : type.GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly).Concat(All(type.BaseType));

    private static string NameOf(FieldInfo field) =>
        field.Name.Split('>')[0].TrimStart('<', '_').ToUpperInvariant().Replace("RENAMED", "", StringComparison.Ordinal);
}
