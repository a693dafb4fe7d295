using System.Collections;
using System.Reflection;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;

namespace ActorPhysics.Serialization.Json;

/// <summary>What a value is used for, which decides how alike its copy must be.</summary>
internal enum ValueRole
{
    /// <summary>A command, query or result. It travels by value.</summary>
    Payload,

    /// <summary>A state that nobody changes. Objects that it shares stay shared.</summary>
    ImmutableState,

    /// <summary>A state that changes in place. Its shared collections stay shared too.</summary>
    MutableState,
}

/// <summary>
/// Hashes of all that a value holds, one per member, taken from its fields and not from its JSON. A copy is faithful if it has the same fingerprint,
/// and the first hash that differs names the member that was lost. Unlike a deep comparison, this still works after the original has changed.
/// Valid within one process.
/// </summary>
internal sealed class Fingerprint
{
    public const string ClosesCycle =
        "It closes a cycle. Refer to the object by its key, or mark the member [JsonIgnore] and set it again after reading.";

    // Far beyond what a document can hold: whatever is lost below this depth is lost above it too.
    private const int MaxDepth = 200;
    private const string TooDeep = "It is nested too deeply. Keep the nodes in a list and refer to them by index.";

    private readonly JsonContract _contract;
    private readonly JsonRules _rules;
    private readonly OrderedDictionary<object, MemberHash> _members = [];
    private readonly Dictionary<object, int> _seen = new(ReferenceEqualityComparer.Instance);
    private readonly Dictionary<object, int> _shared = new(ReferenceEqualityComparer.Instance);
    private readonly HashSet<object> _path = new(ReferenceEqualityComparer.Instance);
    private readonly HashSet<object> _untyped = new(ReferenceEqualityComparer.Instance);
    private readonly int _depthLimit;

    // The sets and maps, each with the member that holds a read-only wrapper of it, or null if it is held itself.
    private List<(object Collection, MemberHash? Wrapper)>? _keyed;
    private int _depth;
    private int _nesting;

    // How many of the enclosing members plain JSON does not restore.
    private int _unrestoredDepth;
    private long _payloadBytes;
    private bool _hasCycle;

    public Fingerprint(JsonContract contract, object? value, Type type, JsonRules rules)
    {
        (_contract, _rules) = (contract, rules);
        _depthLimit = contract.OptionsOf(JsonForm.Plain).MaxDepth is var limit and > 0 ? limit : 64;
        var root = new MemberHash(TypeShape.NameOf(type), null);
        _members.Add(type, root);
        Walk(value, contract.ShapeOf(type), root);
        MarkViews();
        _seen.Clear();
        _seen.TrimExcess();
    }

    /// <summary>Whether the value has something that only <see cref="JsonForm.Values"/> stores.</summary>
    public bool NeedsValues { get; private set; }

    /// <summary>Whether the value has something of which only reading it back tells whether it needs <see cref="JsonForm.Fields"/>.</summary>
    public bool MayNeedFields { get; private set; }

    /// <summary>Whether a part was skipped because a user's converter is responsible for it.</summary>
    public bool IsPartial { get; private set; }

    public bool HasStack { get; private set; }

    /// <summary>See <see cref="JsonTrailer.StringOrder"/>: taken from the first sorted string collection.</summary>
    public int? StringOrder { get; private set; }

    /// <summary>The likely reason if the value cannot be written or read at all; null if none was seen.</summary>
    public string? Suspect => _members.Values.FirstOrDefault(member => member.Note is not null)?.Describe();

    public static string UndeclaredSubtype(TypeShape declared, Type actual)
    {
        string held = TypeShape.NameOf(actual);
        string named = TypeShape.NameOf(declared.Type);
        return $"It is declared as {named} and holds a {held}. Declare it as {held}"
            + (declared.Kind == ShapeKind.Object ? $", or add [JsonDerivedType(typeof({held}), \"name\")] to {named}." : ".");
    }

    /// <summary>0 unless the object is shared.</summary>
    public int IdOf(object value) => _shared.GetValueOrDefault(value);

    /// <summary>The options for a value that must arrive as a <see cref="JsonElement"/>; null for any other.</summary>
    public JsonSerializerOptions? PlainOptionsFor(object value) => _untyped.Contains(value) ? _contract.OptionsOf(JsonForm.Plain) : null;

    /// <summary>For each member that differs in the copy, outermost first: its name and the remedy.</summary>
    public List<string> LossesIn(Fingerprint copy, string remedy = TypeRules.Remedy) =>
        [.. _members.Where(each => copy._members.GetValueOrDefault(each.Key)?.Hash != each.Value.Hash).Select(each => each.Value.Describe(remedy))];

    /// <summary>The first field that differs in the copy, and then the fields that enclose it.</summary>
    public IEnumerable<FieldShape> FirstLossIn(Fingerprint copy)
    {
        MemberHash? lost = _members.FirstOrDefault(each => copy._members.GetValueOrDefault(each.Key)?.Hash != each.Value.Hash).Value;
        for (; lost?.Field is { } field; lost = lost.Parent)
        {
            yield return field;
        }
    }

    private void Walk(object? value, TypeShape declared, MemberHash member)
    {
        if (_rules.Role == ValueRole.Payload
            && (_payloadBytes += PayloadLimits.BytesPerValue + ((value as string)?.Length ?? (value as byte[])?.Length ?? 0)) > PayloadLimits.MaxBytes)
        {
            throw PayloadLimits.TooLarge();
        }

        // Programs cast such a member to JsonElement, so any other type would halt their groups. Registration reports the member.
        if (declared.Kind == ShapeKind.Box && _rules.Role == ValueRole.Payload && !member.IsUnrestored)
        {
            _untyped.UnionWith(value is null ? [] : [value]);
            return;
        }

        member.Add(value is null ? 0 : 1);
        if (value is null || _depth > MaxDepth)
        {
            return;
        }

        member.Note = _depth >= _depthLimit ? TooDeep : member.Note;
        object held = value;
        value = _rules.SeesThroughWrappers && declared.Type.IsInterface ? CollectionKind.BehindWrappers(value) : value;
        TypeShape shape = ActualShape(value, declared, member);
        if (_rules.SeesThroughWrappers && shape.Collection is { HasComparer: true })
        {
            (_keyed ??= []).Add((value, value == held ? null : member));
        }

        switch (shape.Kind)
        {
            case ShapeKind.Scalar:
                NeedsValues |= ScalarConverters.NeedsExtension(value);
                AddScalar(value, shape, member);
                if (_rules.Role != ValueRole.Payload && NodeCase.IsIgnoredIn(value as JsonNode))
                {
                    member.Add(NodeCase.Loss);
                    member.Note = NodeCase.Loss;
                }

                break;
            case ShapeKind.Text:
                NeedsValues = true;
                member.Add(ScalarConverters.TextOf(shape.Type, value));
                break;
            case ShapeKind.Converted:
                AddConverted(value, shape.Info!, member);
                break;
            case ShapeKind.Unsupported or ShapeKind.Box:
                MayNeedFields = true;
                member.Add(value is Delegate code ? code.Method.ToString() : value.ToString());
                break;
            default:
                WalkContainer(value, shape, member, isWrapped: value != held);
                break;
        }
    }

    /// <summary>A member without a setter that wraps another member must go on showing it, which a copy of its items would not.</summary>
    private void MarkViews()
    {
        foreach ((object collection, MemberHash? wrapper) in _keyed ?? Enumerable.Empty<(object, MemberHash?)>())
        {
            if (wrapper is { IsUnrestored: true } && _keyed!.Exists(each => each.Wrapper is null && each.Collection == collection))
            {
                wrapper.Add(-4);
                wrapper.Note = "It is a view of another member. Make it in the constructor or in a getter.";
            }
        }
    }

    /// <summary>What a converter keeps is its author's choice. But plain JSON loses a member without a setter, and that must show.</summary>
    private void AddConverted(object? value, JsonTypeInfo converter, MemberHash member)
    {
        IsPartial = true;
        if (_unrestoredDepth > 0 && !_rules.WritesAllFields)
        {
            // A value that the converter rejects, such as an unset id, differs from every value that it accepts.
            _ = RoundTrip.Attempt(() => member.Add(JsonSerializer.SerializeToUtf8Bytes(value, converter)));
        }
    }

    private TypeShape ActualShape(object value, TypeShape declared, MemberHash member)
    {
        Type actual = value.GetType();
        if (actual == declared.Type)
        {
            return declared;
        }

        bool typeMatters = declared.Kind switch
        {
            ShapeKind.Box or ShapeKind.Object => true,

            // Through a read-only interface only the items show. Through the others, a set or a map keeps its own rules.
            ShapeKind.Collection when declared.Type.IsInterface =>
                (declared.Type.Name == "ICollection`1" || PayloadOptions.IsHashOrdered(declared.Type))
                    && CollectionKind.Of(actual) is { HasComparer: true },
            ShapeKind.Collection or ShapeKind.Enumerable => !declared.Type.IsInterface && !actual.IsArray && !TypeShape.IsBaseLibrary(actual),
            _ => false,
        };
        if (!typeMatters)
        {
            return declared;
        }

        member.Add(actual.TypeHandle.Value);
        MayNeedFields |= declared.Kind == ShapeKind.Box;
        if (member.Note is null && declared.Info?.PolymorphismOptions?.DerivedTypes.Any(each => each.DerivedType == actual && each.TypeDiscriminator is not null) != true)
        {
            member.Note = UndeclaredSubtype(declared, actual);
        }

        return _contract.ShapeOf(actual);
    }

    private void WalkContainer(object value, TypeShape shape, MemberHash member, bool isWrapped)
    {
        bool isReference = !shape.Type.IsValueType;
        if (isReference && !_path.Add(value))
        {
            (_hasCycle, MayNeedFields) = (true, true);
            member.Note = ClosesCycle;
            member.Add(-1);
            return;
        }

        if (!isReference || isWrapped || !IsRepeated(value, shape, member))
        {
            _depth++;
            if (shape.Kind != ShapeKind.Object)
            {
                WalkItems(value, shape, member);
            }

            WalkFields(value, shape, member);
            _depth--;
        }

        // In a graph with cycles each object is visited once: following every path would take exponential time.
        if (isReference && !_hasCycle)
        {
            _path.Remove(value);
        }
    }

    private bool IsRepeated(object value, TypeShape shape, MemberHash member)
    {
        if (shape.Kind == ShapeKind.Collection && (_rules.Role == ValueRole.MutableState || member.IsUnrestored))
        {
            value = CollectionKind.Unwrap(value);
            if (value is Array { Length: 0 } || (value is Array && shape.Type.IsInterface) || CollectionKind.Of(value.GetType()) is not { IsMutable: true })
            {
                return false;
            }
        }
        else if (!shape.HasIdentity || _rules.Role == ValueRole.Payload)
        {
            return false;
        }

        // Objects are told apart by where they first occur, so that one lost member does not change the hashes of others.
        if (_seen.TryAdd(value, HashCode.Combine(member.Hash, member.Label)))
        {
            return false;
        }

        _shared.TryAdd(value, _shared.Count + 1);
        NeedsValues = true;
        member.Add(_seen[value]);
        return true;
    }

    private void WalkFields(object value, TypeShape shape, MemberHash parent)
    {
        MayNeedFields |= shape.Kind == ShapeKind.Object && !shape.IsConstructible;
        foreach (FieldInfo singleton in shape.Singletons)
        {
            if (ReferenceEquals(singleton.GetValue(null), value))
            {
                parent.Add(singleton.Name);
                parent.Note = "It is a static instance that is compared by reference. Use an enum or a record, or give the class a [JsonConverter].";
            }
        }

        foreach (Func<object, object?> getter in _rules.SkipsGetters ? [] : shape.CacheFillers)
        {
            FillCache(getter, value);
        }

        foreach (FieldShape field in shape.Fields)
        {
            if (!_members.TryGetValue(field, out MemberHash? member))
            {
                _members.Add(field, member = new MemberHash(field.Label, parent) { Field = field });
                member.Note = shape.Kind == ShapeKind.Object ? null : "Only the items of a collection are stored. Make the collection a member of the class.";
                MayNeedFields |= !field.IsRestored || field.Property is not { ShouldSerialize: null, ObjectCreationHandling: null }
                    || shape.Info!.PreferredPropertyObjectCreationHandling is not null;
            }

            if (field.IsConverted && (field.IsRestored || _rules.WritesAllFields))
            {
                AddConverted(value, shape.Info!, member);
                continue;
            }

            _unrestoredDepth += field.IsRestored ? 0 : 1;
            Walk(field.Field.GetValue(value), field.ValueShape(_contract), member);
            _unrestoredDepth -= field.IsRestored ? 0 : 1;
        }
    }

    /// <summary>A getter that throws has no cache to fill.</summary>
    private static void FillCache(Func<object, object?> getter, object owner) => RoundTrip.Attempt(() => getter(owner));

    private void WalkItems(object value, TypeShape shape, MemberHash member)
    {
        if (shape.Collection is not { } kind)
        {
            WalkUnknownItems(value, shape, member);
            return;
        }

        IEnumerable<(object? Key, object? Value)>? entries = kind.EntriesOf(value);
        NeedsValues |= entries is null || kind.IsStack || value is not IEnumerable || kind.Type.Name == "ReadOnlyCollection`1";
        HasStack |= kind.IsStack;
        member.Note ??= value is IEnumerator ? "It is an iterator, which must yield the same items each time. Call ToList() on it." : null;
        if (kind.HasComparer)
        {
            AddComparer(kind, kind.ComparerOf(value), member);
            member.Add(kind.ValueComparerOf(value)?.GetType().FullName);
            _nesting++;
        }

        TypeShape keys = _contract.ShapeOf(kind.KeyType);
        TypeShape? values = kind.ValueType is null ? null : _contract.ShapeOf(kind.ValueType);
        foreach ((object? key, object? item) in entries ?? [])
        {
            Walk(key, keys, member);
            if (values is not null)
            {
                Walk(item, values, member);
            }
        }

        _nesting -= kind.HasComparer ? 1 : 0;
        member.Add(entries is null ? -2 : -3);
    }

    private void WalkUnknownItems(object value, TypeShape shape, MemberHash member)
    {
        for (int dimension = 0; value is Array grid && dimension < grid.Rank; dimension++)
        {
            member.Add(grid.GetLowerBound(dimension));
            member.Add(grid.GetLength(dimension));
        }

        // Memory<T> is not enumerable.
        object? items = value as IEnumerable ?? shape.Type.GetMethod("ToArray", [])?.Invoke(value, null);
        foreach (object? item in items as IEnumerable ?? Array.Empty<object>())
        {
            member.Add(item is DictionaryEntry entry ? entry.Key.GetType().Name : null);
            Walk(item, _contract.ShapeOf(shape.Info?.KeyType is null ? shape.ElementType! : item!.GetType()), member);
        }

        member.Add(-3);
    }

    private void AddComparer(CollectionKind kind, object? comparer, MemberHash member)
    {
        var site = new ComparerSite(kind.Type, _nesting);
        _rules.Collected?.Add(site, comparer);
        if (kind.SortsStrings && StringOrder is null && Comparers.Common.IndexOf(comparer) is var index and >= 0)
        {
            StringOrder = index;
        }

        if (_rules.IsPart && _depth == 1)
        {
            return;
        }

        if (Comparers.NameOf(comparer) is { } name)
        {
            NeedsValues |= comparer is not null || _rules.Hints?.At(site).Any(hint => hint is not null) == true;
            member.Add(name);
            return;
        }

        MayNeedFields = true;
        member.Note ??= "It has a custom comparer. Use a StringComparer or a key that implements IComparable<T>, or set the comparer in the member's initializer or in Restore.";
        member.Add(comparer!.GetType().TypeHandle.Value);
        foreach (FieldInfo field in comparer.GetType().GetFields(TypeShape.Declared).Where(each => each.IsInitOnly || each.Name.StartsWith('<')))
        {
            object? setting = field.GetValue(comparer);
            member.Add(setting is Delegate code ? code.Method.ToString() : setting?.ToString());
        }
    }

    private static void AddScalar(object value, TypeShape shape, MemberHash member)
    {
        switch (value)
        {
            case string text:
                member.Add(text);
                break;
            case byte[] bytes:
                member.Add(bytes);
                break;
            case long number:
                member.Add(number);
                break;
            case double number:
                member.Add(BitConverter.DoubleToInt64Bits(double.IsNaN(number) ? double.NaN : number));
                break;
            case DateTime time:
                member.Add((time.Kind == DateTimeKind.Local ? time.ToUniversalTime() : time).Ticks);
                member.Add((long)time.Kind);
                break;
            case ulong number:
                member.Add(unchecked((long)number));
                break;
            case Guid id:
                member.Add(MemoryMarshal.AsBytes(new ReadOnlySpan<Guid>(in id)));
                break;
            case decimal number:
                member.Add(number.GetHashCode());
                member.Add((long)(number % long.MaxValue));
                break;
            case Enum wide when wide.GetTypeCode() is TypeCode.Int64 or TypeCode.UInt64:
                member.Add(ScalarConverters.NumberOf(wide));
                break;
            case bool or char or byte or sbyte or short or ushort or int or uint or float or Half or Enum:
                member.Add(value.GetHashCode());
                break;
            case JsonElement { ValueKind: JsonValueKind.Undefined }:
                member.Note = "It is a default JsonElement. Declare it as JsonElement? and use null.";
                break;
            default:
                member.Add(JsonSerializer.SerializeToUtf8Bytes(value, shape.Info!));
                break;
        }
    }

    private sealed class MemberHash(string label, MemberHash? parent)
    {
        public string Label => label;
        public ulong Hash { get; private set; }
        public MemberHash? Parent => parent;

        /// <summary>Null for the value itself.</summary>
        public FieldShape? Field { get; init; }
        public bool IsUnrestored => Field is { IsRestored: false };

        /// <summary>What is unusual about it, with the remedy.</summary>
        public string? Note { get; set; }

        private string Path => parent is null ? label : parent.Path + label[label.LastIndexOf('.')..];

        public string Describe(string remedy = TypeRules.Remedy) => $"{Path} does not come back as it was. {Note ?? remedy}";

        public void Add(long value) => Hash = ((ulong.RotateLeft(Hash, 29) ^ (ulong)value) * 0x9E37_79B1_85EB_CA87) + 1;

        public void Add(string? text) => Add(MemoryMarshal.AsBytes(text.AsSpan()));

        public void Add(ReadOnlySpan<byte> bytes)
        {
            Add(bytes.Length);
            for (; bytes.Length >= sizeof(long); bytes = bytes[sizeof(long)..])
            {
                Add(BitConverter.ToInt64(bytes));
            }

            foreach (byte rest in bytes)
            {
                Add(rest);
            }
        }
    }
}
