namespace ActorPhysics.Serialization.Json;

/// <summary>What the converters share while one document is written or read. The serializer passes no state, so it is kept per thread.</summary>
internal sealed class DocumentContext : IDisposable
{
    [ThreadStatic]
    private static DocumentContext? _current;

    private readonly DocumentContext? _outer = _current;
    private readonly Dictionary<ComparerSite, int> _visits = [];
    private readonly Dictionary<int, object> _byId = [];
    private readonly Dictionary<object, object> _originals = new(ReferenceEqualityComparer.Instance);

    public DocumentContext(JsonTrailer trailer)
    {
        Trailer = trailer;
        _current = this;
    }

    public static DocumentContext Current => _current ?? throw new InvalidOperationException("No document is being written or read.");

    public JsonTrailer Trailer { get; }

    /// <summary>Of the value being written.</summary>
    public Fingerprint? Fingerprint { get; init; }

    /// <summary>Null unless a state is being read.</summary>
    public ComparerHints? Hints { get; init; }

    /// <summary>How many collections with a comparer enclose what is being read.</summary>
    public int Nesting { get; set; }

    /// <summary>Whether a plain document lacked a comparer that would be stored today.</summary>
    public bool InferredComparer { get; private set; }

    public bool HasCopies => _originals.Count > 0;

    /// <summary>The comparer of a collection that names none.</summary>
    public object? ImpliedComparer(CollectionKind kind) => kind.SortsStrings ? Comparers.Common[Trailer.StringOrder] : null;

    /// <summary>Called once for each collection with a comparer, in document order.</summary>
    public object? ChooseComparer<TKey>(CollectionKind kind, string? name, List<TKey> keys)
    {
        var site = new ComparerSite(kind.Type, Nesting);
        int visit = _visits[site] = _visits.GetValueOrDefault(site, -1) + 1;
        if (name is not null || Hints is null)
        {
            return name is null ? ImpliedComparer(kind) : Comparers.Parse(name);
        }

        IReadOnlyList<object?> initial = Hints.At(site);
        object? hint = initial.Count == 0 ? null : initial[visit % initial.Count];
        object? expected = Trailer.Form == JsonForm.Plain || Comparers.IsCustom(hint) ? hint : ImpliedComparer(kind);
        if (!kind.IsSorted)
        {
            return expected;
        }

        if (Trailer.Form != JsonForm.Plain)
        {
            return Comparers.Infer(keys, [expected, ImpliedComparer(kind), .. Hints.Custom]);
        }

        object? inferred = Comparers.Infer(keys, initial.Count > 0 ? [hint, null, StringComparer.Ordinal] : [.. Comparers.Common, .. Hints.Custom]);
        InferredComparer |= inferred is not null && !Comparers.IsCustom(inferred);
        return inferred;
    }

    /// <summary>A shared object is written in full wherever it occurs. The first one read is kept, and replaces the later copies.</summary>
    public void Identify(object value, int id)
    {
        if (id != 0 && !_byId.TryAdd(id, value) && _byId[id].GetType() == value.GetType())
        {
            _originals[value] = _byId[id];
        }
    }

    public T Original<T>(T value) => HasCopies && value is not null && _originals.TryGetValue(value, out object? first) ? (T)first : value;

    public void Dispose() => _current = _outer;
}
