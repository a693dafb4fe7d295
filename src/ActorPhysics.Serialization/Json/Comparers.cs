using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;

namespace ActorPhysics.Serialization.Json;

/// <summary>Names the comparers that can be stored, and infers those that were not. Null stands for the key type's default comparer.</summary>
internal static class Comparers
{
    /// <summary>The comparers that a trailer can name. Their positions are stored.</summary>
    public static ImmutableArray<object?> Common { get; } = [null, StringComparer.Ordinal, StringComparer.OrdinalIgnoreCase, StringComparer.InvariantCulture];

    /// <summary>Null for a custom comparer: it is code, and a document never names a CLR type.</summary>
    public static string? NameOf(object? comparer) => comparer switch
    {
        null => "default",
        StringComparer text when StringComparer.IsWellKnownOrdinalComparer(text, out bool ignoresCase) => ignoresCase ? "ordinal-ignore-case" : "ordinal",
        StringComparer text when StringComparer.IsWellKnownCultureAwareComparer(text, out CompareInfo? culture, out CompareOptions options) =>
            string.Create(CultureInfo.InvariantCulture, $"culture:{culture.Name}:{(int)options}"),
        _ => null,
    };

    public static bool IsCustom(object? comparer) => NameOf(comparer) is null;

    public static object? Parse(string name) => name.Split(':') switch
    {
        ["default"] => null,
        ["ordinal"] => StringComparer.Ordinal,
        ["ordinal-ignore-case"] => StringComparer.OrdinalIgnoreCase,
        ["culture", var culture, var options] =>
            StringComparer.Create(CultureInfo.GetCultureInfo(culture), (CompareOptions)int.Parse(options, CultureInfo.InvariantCulture)),
        _ => throw new JsonException($"The comparer '{name}' is unknown."),
    };

    /// <summary>The first candidate that explains the order of the keys; failing that, the first that keeps them all.</summary>
    public static object? Infer<TKey>(List<TKey> keys, IReadOnlyList<object?> candidates)
    {
        bool hasDefault = keys.Count < 2 || keys[^1] is IComparable or IComparable<TKey>;
        IComparer<TKey>[] usable = [.. candidates.Select(each => each ?? (hasDefault ? Comparer<TKey>.Default : null)).OfType<IComparer<TKey>>()];
        IComparer<TKey>? found = Array.Find(usable, each => Enumerable.Range(0, keys.Count).All(i => i == 0 || each.Compare(keys[i - 1], keys[i]) < 0))
            ?? Array.Find(usable, each => new SortedSet<TKey>(keys, each).Count == keys.Distinct().Count())
            ?? StringComparer.Ordinal as IComparer<TKey>;
        return ReferenceEquals(found, Comparer<TKey>.Default) ? null : found;
    }
}

/// <summary>The comparers of a machine's initial state. They stand in for comparers that a snapshot does not name.</summary>
internal sealed class ComparerHints
{
    private readonly Dictionary<ComparerSite, List<object?>> _bySite = [];

    public IEnumerable<object?> Custom => _bySite.Values.SelectMany(each => each).Where(Comparers.IsCustom);

    public void Add(ComparerSite site, object? comparer)
    {
        _bySite.TryAdd(site, []);
        _bySite[site].Add(comparer);
    }

    /// <summary>In the order of the members.</summary>
    public IReadOnlyList<object?> At(ComparerSite site) => _bySite.TryGetValue(site, out List<object?>? found) ? found : Array.Empty<object?>();
}

/// <summary>Where a collection with a comparer occurs: its type, and how many such collections enclose it.</summary>
internal readonly record struct ComparerSite(Type Type, int Nesting);
