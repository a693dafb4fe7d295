using System.Diagnostics.CodeAnalysis;

namespace ActorPhysics.Nodes.Backup.Stores;

/// <summary>Collects the data that a store holds beside the objects that it lists. See docs/operations/scrub.md.</summary>
[Experimental("APINTERNAL")]
public sealed class StoreRemnants
{
    private readonly Func<string, bool> _matters;
    private readonly SortedDictionary<string, (long Count, string Oldest, DateTimeOffset? WrittenAt)> _byKind = new(StringComparer.Ordinal);

    /// <param name="matters">Whether data under this name counts.</param>
    internal StoreRemnants(Func<string, bool> matters) => _matters = matters;

    internal List<string> Doubts { get; } = [];

    internal List<string> Caveats { get; } = [];

    /// <summary>One phrase for each kind of remnant.</summary>
    internal IEnumerable<string> Findings =>
        from each in _byKind
        let time = each.Value.WrittenAt is { } at ? $", which is the oldest and was written at {at.UtcDateTime:s}Z" : ""
        select $"{each.Key}: {each.Value.Count}, such as '{each.Value.Oldest}'{time}";

    /// <param name="kind">In the plural, such as "earlier versions".</param>
    /// <param name="name">Without the archive's prefix.</param>
    public void Add(string kind, string name, DateTimeOffset? writtenAt)
    {
        if (_matters(name))
        {
            bool isOldest = !_byKind.TryGetValue(kind, out var known) || writtenAt < known.WrittenAt;
            _byKind[kind] = isOldest ? (known.Count + 1, name, writtenAt) : known with { Count = known.Count + 1 };
        }
    }

    /// <summary>Says why the store may hold more than was added. The archive is then not called clean.</summary>
    public void AddDoubt(string reason) => Doubts.Add(reason);

    /// <summary>Says why a future deletion may leave its data in the store.</summary>
    public void AddCaveat(string reason) => Caveats.Add(reason);
}
