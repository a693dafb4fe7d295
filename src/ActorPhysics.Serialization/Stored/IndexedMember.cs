using System.Reflection;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using ActorPhysics.Entities.Machine;
using ActorPhysics.Entities.Migration;
using ActorPhysics.Entities.Storage;
using ActorPhysics.Wire.Machines.Json;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Types;

/// <summary>A member of a state with <see cref="IndexedAttribute"/>, or in an <see cref="OrderedIndexAttribute"/>.</summary>
internal sealed class StateIndex
{
    private readonly StoredProperty _property;
    private readonly Type _value;
    private readonly StoredType _item;

    // Whether the member's own JSON decides its value, with no migration step or other code of the user's on the way.
    private readonly bool _isDirect;
    private readonly bool _trustsLegacyHash;

    private StateIndex(StoredObject state, StoredProperty property, OrderedIndexAttribute? ordered)
    {
        _property = property;
        Type? item = property.Member.Value?.Items is [var only] ? only.Shape.Type : null;
        _value = item ?? Nullable.GetUnderlyingType(property.Member.Type) ?? property.Member.Type;
        _item = item is null ? property.Value : state.Types.Of(item, StoredTypes.NumbersOf(property.Member, state.Layout));

        // Equal decimals and times can have different JSON.
        bool isPrimitive = Type.GetTypeCode(_value) is TypeCode.String or >= TypeCode.Boolean and <= TypeCode.UInt64;
        if (ordered is not null)
        {
            Kind = SortKindOf(state, isCollection: item is not null);
        }
        else if (!isPrimitive && _value != typeof(Guid) && _value != typeof(DateOnly))
        {
            throw new NotSupportedException(
                $"{Name} cannot be indexed. Use a string, whole number, bool, enum, Guid or DateOnly, or a collection of them. "
                + "For times and decimals, put [OrderedIndex] on the class.");
        }

        StoredObject[] classes = [state, .. state.Layout.Subtypes.Select(each => state.Types.Of(each.Layout.Shape.Type)).OfType<StoredObject>()];
        var sources = new MemberSources(classes, property, _value);
        int steps = ordered is { IgnoresMigrationSteps: true } ? 0 : classes.Sum(each => each.Steps.Latest);
        _isDirect = sources.Text.Length == 0 && steps == 0;
        MayBeLeftOut = sources.Text.Length > 0 && !property.IsSettable;
        string way = $"{StoredName} {(item is null ? "one" : "many")} {StoredTypes.NumbersOf(property.Member, state.Layout)} {steps}";

        // A query finds a value under each of its stored names, and under its number.
        bool goesByNames = ordered is not null && _isDirect && _value.IsEnum && !_value.IsDefined(typeof(FlagsAttribute));
        Meaning = Meanings.Of((goesByNames ? ["names"] : DescribeValues()).Select(values => $"{way} {sources.Text} {values}"));
        Spellings = goesByNames ? Meanings.Of(DescribeSpellings().Select(names => $"{way} spellings {names}")) : null;

        string legacyCode =
            LegacyCodeText.OfConverters(state, property, _value) + string.Concat(classes.Select(each => LegacyCodeText.OfOwner(each, property)));
        LegacyHash = legacyCode.Length == 0 ? null : Meanings.HashOf($"{way} {legacyCode} {DescribeValues().First()}");
        _trustsLegacyHash = !sources.HasFurtherInputs;
    }

    public string Name => _property.Member.Declaration!.Name;

    public string StoredName => _property.Name;

    public Meaning Meaning { get; }

    /// <summary>For an enum whose <see cref="Meaning"/> leaves its names out. A state that fits this has this build's name for its value.</summary>
    public Meaning? Spellings { get; }

    /// <summary>The meaning under release 0.4.0, if the user's code has a part in that.</summary>
    public uint? LegacyHash { get; }

    /// <summary>Whether <see cref="StoredDocument"/> may leave the member out, since the state's code rebuilds it.</summary>
    public bool MayBeLeftOut { get; }

    /// <summary>Whether both null and one of the <see cref="Queries.UnkeyedValues"/> can occur.</summary>
    public bool SharesKeyOfNull => _value == typeof(string) || _property.Member.Type == typeof(double?);

    /// <summary>Only in an ordered index.</summary>
    public SortKind Kind { get; }

    /// <summary>Without <see cref="Nullable{T}"/>.</summary>
    public Type ValueType => _value;

    /// <exception cref="NotSupportedException">A member cannot be indexed.</exception>
    public static StateIndex[] Of(ValueCodec codec) =>
    [
        .. codec.Type.GetMembers(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
            .Where(each => each.IsDefined(typeof(IndexedAttribute)))
            .Select(declared => Describe(codec, declared.Name, ordered: null)),
    ];

    /// <exception cref="NotSupportedException">The member cannot be indexed.</exception>
    public static StateIndex Describe(ValueCodec codec, string member, OrderedIndexAttribute? ordered) => codec.Root is StoredObject state
        && Array.Find(state.Properties, each => each.IsWritten && each.Member.Declaration!.Name == member) is { } property
            ? new StateIndex(state, property, ordered)
            : throw new NotSupportedException(
                $"{member} cannot be indexed, because it is computed or not stored. "
                + "Store its value in the property itself, as with { get; private set; }.");

    /// <summary>Whether the index rows of the states with this stamp are right for this build.</summary>
    public bool Trusts(StampRow stamp)
    {
        bool fitsLegacy = _trustsLegacyHash && LegacyHash is { } legacy && stamp.Has(legacy) && !stamp.Has(Meanings.LegacyMark);
        return (stamp.Fits(Meaning) || fitsLegacy) && !(MayBeLeftOut && stamp.Has(Meanings.LeftOutMark));
    }

    public string JsonOf(object? value) => _item.TextOf(value, new WriteContext(JsonRole.State));

    /// <summary>Null if the JSON is no value of this build's enum.</summary>
    public Enum? TryReadEnum(JsonElement json)
    {
        Enum? value = null;
        _ = RoundTrip.Attempt(() => value = (Enum?)_item.Read(json, new ReadContext(JsonRole.State, default)));
        return value;
    }

    /// <summary>Returns the value as the index holds it.</summary>
    /// <exception cref="ArgumentException">The value is of another type than the member, or cannot be found by its JSON.</exception>
    public byte[] Encode(object value)
    {
        value = value is int number && _value == typeof(long) ? (long)number : value;
        if (value.GetType() != _value)
        {
            throw new ArgumentException($"{Name} holds {_value.Name}, not {value.GetType().Name}.", nameof(value));
        }

        if (value is string && ScalarConverters.NeedsExtension(value))
        {
            throw new ArgumentException($"{Name} cannot be searched for a string with half a surrogate pair.", nameof(value));
        }

        return ValuesOf(_item, value) is [var only] && Contains(ValuesOf(_item, value), only)
            ? only
            : throw new ArgumentException($"{Name} cannot be searched for this value: it is not always stored as the same text.", nameof(value));
    }

    /// <summary>What a build stored that had no name for an enum's value yet; null for any other type.</summary>
    public byte[]? AsNumber(object value) => _isDirect && value is Enum named ? Encoding.UTF8.GetBytes(ScalarConverters.NumberOf(named)) : null;

    /// <summary>Whether no other JSON than this value's own reads as it, whichever build wrote that.</summary>
    public bool HasOneSpelling(object value) => _isDirect && _item is not StoredBySerializer && value switch
    {
        // Strings escape a plus sign, and times and bytes do not.
        string text => !text.Contains('+', StringComparison.Ordinal),
        _ => value is not (Enum or Guid),
    };

    public bool Matches(object state, byte[] wanted) =>
        _property.TryGetStoredValue(state, out object? value) && Contains(ValuesOf(_property.Value, value), wanted);

    /// <summary>False if the member alone shows that the state does not match. Then it does not matter whether the rest can be read.</summary>
    public bool MayMatch(ReadOnlySpan<byte> stored, byte[] wanted)
    {
        try
        {
            var reader = new Utf8JsonReader(stored);
            if (!_isDirect || MigrationSteps.MayBeIn(stored) || !reader.Read() || StoredObject.Find(reader, StoredName) is not { } json)
            {
                return true;
            }

            return Contains(ValuesOf(_property.Value, _property.Value.Read(json, new ReadContext(JsonRole.State, JsonTrailer.Of(stored)))), wanted);
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            // Reading the whole state will say what is wrong with it.
            return true;
        }
    }

    private static bool Contains(List<byte[]> values, byte[] wanted) => values.Exists(each => each.AsSpan().SequenceEqual(wanted));

    /// <summary>What the shard would index for a member with this value.</summary>
    private static List<byte[]> ValuesOf(StoredType type, object? value) =>
        IndexRows.ValuesIn(Encoding.UTF8.GetBytes($"{{\"member\":{type.TextOf(value, new WriteContext(JsonRole.State))}}}"), "member"u8);

    /// <summary>The shard orders what it finds in the JSON, so that must be the value itself.</summary>
    private SortKind SortKindOf(StoredObject state, bool isCollection)
    {
        SortKind? kind = _value switch
        {
            _ when isCollection => null,
            _ when _value.IsEnum || _value == typeof(Guid) || _value == typeof(bool) => SortKind.Token,
            _ when _value == typeof(string) || _value == typeof(DateOnly) => SortKind.Text,
            _ when _value == typeof(DateTimeOffset) || _value == typeof(DateTime) => SortKind.Time,
            _ when _value == typeof(TimeSpan) => SortKind.Duration,
            _ when _value == typeof(double) => SortKind.Real,
            _ => Type.GetTypeCode(_value) is TypeCode.Decimal or >= TypeCode.SByte and <= TypeCode.UInt64 ? SortKind.Number : null,
        };
        string? problem = kind is null ? "Use a string, whole number, decimal, double, bool, enum, Guid, date, time or TimeSpan."
            : kind != SortKind.Token && LegacyCodeText.OfConverters(state, _property, _value).Length > 0 ? "Its JSON converter hides its order."
            : _property is { Field: null } or { MayBeUnset: true } ? "Its getter computes. Store its value in the property itself."
            : _property.Member.Declaration!.GetCustomAttribute<JsonIgnoreAttribute>() is { Condition: JsonIgnoreCondition.WhenWritingDefault }
                ? "It is left out of the JSON when it has its default value."
            : null;
        return problem is null ? kind!.Value : throw new NotSupportedException($"{Name} cannot be in an ordered index. {problem}");
    }

    /// <summary>This build's set of names first, then the sets from which it has grown by one value or at its end.</summary>
    private IEnumerable<string> DescribeSpellings()
    {
        string[] names = [.. Enum.GetValues(_value).Cast<Enum>().Distinct().Select(SpellingOf)];
        IEnumerable<int> places = Enumerable.Range(0, names.Length);
        IEnumerable<string>[] sets = [names, .. places.Select(count => names[..count]), .. places.Select(gap => names.Where((_, i) => i != gap))];
        return sets.Select(set => string.Join(',', set.Order(StringComparer.Ordinal)));
    }

    /// <summary>This build's values first. An enum that has only gained values at its end reads what it read before.</summary>
    private IEnumerable<string> DescribeValues()
    {
        if (!_value.IsEnum)
        {
            return [_value.Name];
        }

        Enum[] values = [.. Enum.GetValues(_value).Cast<Enum>()];
        string[] names = [.. values.Select(each => $"{ScalarConverters.NumberOf(each)}={each}={SpellingOf(each)}")];
        bool isFlags = _value.IsDefined(typeof(FlagsAttribute));
        int fewest = _isDirect && !isFlags && values.Distinct().Count() == values.Length ? 0 : names.Length;
        return Enumerable.Range(fewest, names.Length - fewest + 1).Reverse().Select(count => $"{isFlags} {string.Join(',', names.Take(count))}");
    }

    private string SpellingOf(Enum value)
    {
        // A converter may reject a value such as Unknown.
        string spelling = "";
        _ = RoundTrip.Attempt(() => spelling = Convert.ToHexString(Encode(value)));
        return spelling;
    }
}
