using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Stored;
using Google.Protobuf;

namespace ActorPhysics.Entities.Queries;

/// <summary>The value that a search wants in one member.</summary>
/// <param name="Key">The sort key under which this build stores it.</param>
/// <param name="Named">The value, if it is of an enum whose other spellings have to be looked for.</param>
/// <param name="UnkeyedJson">Null unless it is one of the <see cref="UnkeyedValues"/>.</param>
internal sealed record EqualValue(StateIndex Member, byte[] Key, Enum? Named, string? UnkeyedJson)
{
    /// <summary>Whether other values have the same key.</summary>
    public bool IsAmbiguous => Member.SharesKeyOfNull && Key.AsSpan().SequenceEqual(SortKeys.Null);

    /// <summary>Whether it is a stored name that this build's enum lacks.</summary>
    public bool IsUnknownName => Member.Spellings is not null && Named is null && !Key.AsSpan().SequenceEqual(SortKeys.Null);

    /// <summary>Where a build would have stored the value if it had no name for it.</summary>
    public byte[]? KeyAsNumber => Named is null ? null : SortKeys.OfText(Member.AsNumber(Named));

    public static EqualValue Of(StateIndex member, object? value)
    {
        Enum? named = value is null || member.Spellings is null ? null : (Enum)Enum.ToObject(member.ValueType, value);
        return UnkeyedValues.Includes(value)
            ? new EqualValue(member, SortKeys.Null, Named: null, member.JsonOf(value))
            : new EqualValue(member, OrderedIndex.KeyOf(member, value), named, UnkeyedJson: null);
    }

    /// <summary>The value in a stored state, with the key that it has there.</summary>
    public static EqualValue In(ByteString state, StateIndex member) => new(
        member,
        KeyIn(state, member.Kind, member.StoredName),
        member.Spellings is not null && IndexedMember.JsonIn(state.Span, member.StoredName) is { } json ? member.TryReadEnum(json) : null,
        UnkeyedValues.JsonIn(state, member.Kind, member.StoredName));

    public static byte[] KeyIn(ByteString state, SortKind kind, string member) =>
        SortKeys.Of(SortKeys.NameOf([(kind, member)]), state.Span, out _) ?? SortKeys.Null;

    /// <summary>Whether a state that has the key also has the value.</summary>
    public bool IsIn(ByteString state) => !IsAmbiguous || UnkeyedValues.JsonIn(state, Member.Kind, Member.StoredName) == UnkeyedJson;
}
