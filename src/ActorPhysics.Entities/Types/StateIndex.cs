using System.Reflection;
using System.Text;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Migration;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Types;

/// <summary>A member of a state with <see cref="IndexedAttribute"/>, or in an <see cref="OrderedIndexAttribute"/>.</summary>
internal sealed class StateIndex : IndexedMember
{
    // Each takes 32 bytes in every state.
    private const int MaxKeptMeanings = 2;

    /// <exception cref="NotSupportedException">The member cannot be indexed.</exception>
    public StateIndex(ValueCodec codec, string member, OrderedIndexAttribute? ordered)
        : base(codec, member, ignoresSteps: ordered is { IgnoresMigrationSteps: true })
    {
        // Equal decimals and times can have different JSON.
        bool isPrimitive = Type.GetTypeCode(ValueType) is TypeCode.String or >= TypeCode.Boolean and <= TypeCode.UInt64;
        if (ordered is not null)
        {
            Kind = FindSortKind();
        }
        else if (!isPrimitive && ValueType != typeof(Guid) && ValueType != typeof(DateOnly))
        {
            throw new NotSupportedException(
                $"{Name} cannot be indexed. Use a string, whole number, bool, enum, Guid or DateOnly, or a collection of them. "
                + "For times and decimals, put [OrderedIndex] on the class.");
        }

        (string way, string code, string legacyCode, _) = Description;

        // A query finds a value under each of its stored names, and under its number.
        bool goesByNames = ordered is not null && IsDirect && ValueType.IsEnum && !ValueType.IsDefined(typeof(FlagsAttribute));
        Meaning = Meanings.Of(
            from form in EarlierForms.Prepend(way)
            from values in goesByNames ? ["names"] : DescribeValues()
            select $"{form} {code} {values}");
        Spellings = goesByNames ? Meanings.Of(DescribeSpellings()) : null;

        LegacyHash = legacyCode.Length == 0 ? null : Meanings.HashOf($"{way} {legacyCode} {DescribeValues().First()}");
    }

    public Meaning Meaning { get; }

    /// <summary>For an enum whose <see cref="Meaning"/> leaves its names out. A state that fits this has this build's name for its value.</summary>
    public Meaning? Spellings { get; }

    /// <summary>The meanings under the last few builds that lack only steps which leave this member as it is.</summary>
    public IEnumerable<uint> KeptMeanings => Meaning.Hashes.Skip(1).Take(Math.Min(EarlierForms.Count, MaxKeptMeanings));

    /// <summary>The meaning under release 0.4.0, if the user's code has a part in that.</summary>
    public uint? LegacyHash { get; }

    /// <summary>Whether both null and one of the <see cref="Queries.UnkeyedValues"/> can occur.</summary>
    public bool SharesKeyOfNull => ValueType == typeof(string) || DeclaredType == typeof(double?);

    /// <summary>Only in an ordered index.</summary>
    public SortKind Kind { get; }

    /// <exception cref="NotSupportedException">A member cannot be indexed.</exception>
    public static StateIndex[] Of(ValueCodec codec) =>
    [
        .. codec.Type.GetMembers(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
            .Where(each => each.IsDefined(typeof(IndexedAttribute)))
            .Select(declared => new StateIndex(codec, declared.Name, ordered: null)),
    ];

    /// <summary>Whether the index rows of the states with this stamp are right for this build.</summary>
    public bool Trusts(StampRow stamp)
    {
        bool fitsLegacy = Description.IsLegacyCodeWhole && LegacyHash is { } legacy && stamp.Has(legacy) && !stamp.Has(Meanings.LegacyMark);
        return (stamp.Fits(Meaning) || fitsLegacy) && !(MayBeLeftOut && stamp.Has(Meanings.LeftOutMark));
    }

    /// <summary>Returns the value as the index holds it.</summary>
    /// <exception cref="ArgumentException">The value is of another type than the member, or cannot be found by its JSON.</exception>
    public byte[] Encode(object value)
    {
        value = value is int number && ValueType == typeof(long) ? (long)number : value;
        if (value.GetType() != ValueType)
        {
            throw new ArgumentException($"{Name} holds {ValueType.Name}, not {value.GetType().Name}.", nameof(value));
        }

        if (value is string && ScalarConverters.NeedsExtension(value))
        {
            throw new ArgumentException($"{Name} cannot be searched for a string with half a surrogate pair.", nameof(value));
        }

        return ValuesIn(JsonOf(value)) is [var only] && Contains(ValuesIn(JsonOf(value)), only)
            ? only
            : throw new ArgumentException($"{Name} cannot be searched for this value: it is not always stored as the same text.", nameof(value));
    }

    /// <summary>The value as the index holds it for a large state whose writer did not know the index; null if that is no other.</summary>
    public byte[]? EncodeCompactly(object value) =>
        value is string or char && ByteString.CopyFromUtf8(JsonOf(value)) is var json && JsonEscapes.Compact(json) is var compact && compact != json
            ? IndexValues.ValueOf(compact.Span)
            : null;

    public bool Matches(object state, byte[] wanted) => WriteFrom(state) is { } json && Contains(ValuesIn(json), wanted);

    /// <summary>False if the member alone shows that the state does not match. Then it does not matter whether the rest can be read.</summary>
    public bool MayMatch(ReadOnlySpan<byte> stored, byte[] wanted)
    {
        try
        {
            return RewriteFrom(stored) is not { } json || Contains(ValuesIn(json), wanted);
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            // Reading the whole state will say what is wrong with it.
            return true;
        }
    }

    /// <summary>Whether an unreadable state plainly has another value.</summary>
    public bool ShowsOtherValue(ReadOnlySpan<byte> stored, byte[] wanted) =>
        IsPlainIn(stored) && !Contains(IndexValues.ValuesIn(stored, Encoding.UTF8.GetBytes(StoredName)), wanted);

    /// <summary>Whether the state's writer had all names of this build's enum, and beside them only those that these states have.</summary>
    public bool HasOnlyGained(ByteString state, IEnumerable<ByteString> withUnknownNames)
    {
        byte[] member = Encoding.UTF8.GetBytes(StoredName);
        IEnumerable<string> added = withUnknownNames.SelectMany(each => IndexValues.ValuesIn(each.Span, member)).Select(Convert.ToHexString);
        return new StampRow { Stamp = ByteString.CopyFrom(StateStamp.Of(state.Span)) }.Has(Meanings.HashOf(DescribeNames(ListNames().Concat(added))));
    }

    private static bool Contains(List<byte[]> values, byte[] wanted) => values.Exists(each => each.AsSpan().SequenceEqual(wanted));

    /// <summary>What the shard would index for a member with this JSON.</summary>
    private static List<byte[]> ValuesIn(string json) => IndexValues.ValuesIn(Encoding.UTF8.GetBytes($"{{\"member\":{json}}}"), "member"u8);

    /// <summary>The shard orders what it finds in the JSON, so that must be the value itself.</summary>
    private SortKind FindSortKind()
    {
        SortKind? kind = ValueType switch
        {
            _ when IsCollection => null,
            _ when ValueType.IsEnum || ValueType == typeof(Guid) || ValueType == typeof(bool) => SortKind.Token,
            _ when ValueType == typeof(string) || ValueType == typeof(DateOnly) => SortKind.Text,
            _ when ValueType == typeof(DateTimeOffset) || ValueType == typeof(DateTime) => SortKind.Time,
            _ when ValueType == typeof(TimeSpan) => SortKind.Duration,
            _ when ValueType == typeof(double) => SortKind.Real,
            _ => Type.GetTypeCode(ValueType) is TypeCode.Decimal or >= TypeCode.SByte and <= TypeCode.UInt64 ? SortKind.Number : null,
        };
        string? problem = kind switch
        {
            null => "Use a string, whole number, decimal, double, bool, enum, Guid, date, time or TimeSpan.",
            not SortKind.Token when HasConverter => "Its JSON converter hides its order.",
            _ when HasComputingGetter => "Its getter computes. Store its value in the property itself.",
            _ when OmitsDefault => "It is left out of the JSON when it has its default value.",
            _ => null,
        };
        return problem is null ? kind!.Value : throw new NotSupportedException($"{Name} cannot be in an ordered index. {problem}");
    }

    /// <summary>This build's set of names first, then the sets from which it has grown by one value or at its end.</summary>
    private IEnumerable<string> DescribeSpellings()
    {
        string[] names = ListNames();
        IEnumerable<int> places = Enumerable.Range(0, names.Length);
        IEnumerable<string>[] sets = [names, .. places.Select(count => names[..count]), .. places.Select(gap => names.Where((_, i) => i != gap))];
        return sets.Select(DescribeNames);
    }

    private string[] ListNames() => [.. Enum.GetValues(ValueType).Cast<Enum>().Distinct().Select(SpellingOf)];

    private string DescribeNames(IEnumerable<string> names) =>
        $"{Description.Form} spellings {string.Join(',', names.Order(StringComparer.Ordinal))}";

    /// <summary>This build's values first. An enum that has only gained values at its end reads what it read before.</summary>
    private IEnumerable<string> DescribeValues()
    {
        if (!ValueType.IsEnum)
        {
            return [ValueType.Name];
        }

        Enum[] values = [.. Enum.GetValues(ValueType).Cast<Enum>()];
        string[] names = [.. values.Select(each => $"{ScalarConverters.NumberOf(each)}={each}={SpellingOf(each)}")];
        bool isFlags = ValueType.IsDefined(typeof(FlagsAttribute));
        int fewest = IsDirect && !isFlags && values.Distinct().Count() == values.Length ? 0 : names.Length;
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
