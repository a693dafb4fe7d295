using System.Text.Json;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Migration;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Queries;

/// <summary>
/// The values that <see cref="SortKeys"/> files under null: a string with half a surrogate pair, and NaN. Those keys decide replicated state and
/// cannot change, so a search tells these values apart by their JSON. See docs/design/queries.md.
/// </summary>
internal static class UnkeyedValues
{
    /// <summary>In the stamp of a state that has such a value in a member that can also be null.</summary>
    public static readonly uint Mark = Meanings.HashOf("unkeyed value");

    /// <summary>States of release 0.4.0 lack this meaning, so the sweep sets their marks. Their rows serve meanwhile.</summary>
    public static Meaning AreMarked => Meanings.Of("unkeyed values are marked");

    public static bool MayBeIn(OrderedIndex[] indexes) => indexes.SelectMany(index => index.Members).Any(member => member.SharesKeyOfNull);

    public static bool Includes(object? value) => value is double.NaN || (value is string && ScalarConverters.NeedsExtension(value));

    /// <summary>The JSON of a member's value if it is one of these; otherwise null.</summary>
    public static string? JsonIn(ByteString state, SortKind kind, string member) => (kind, IndexedMember.JsonIn(state.Span, member)) switch
    {
        (SortKind.Text, { ValueKind: JsonValueKind.Array } units) => units.GetRawText(),
        (SortKind.Real, { ValueKind: JsonValueKind.String } text) when text.ValueEquals("NaN") => text.GetRawText(),
        _ => null,
    };

    /// <summary>The string whose JSON <see cref="JsonIn"/> has returned.</summary>
    public static string TextOf(string json) => string.Concat(JsonElement.Parse(json).EnumerateArray().Select(unit => (char)unit.GetUInt16()));

    public static bool AreIn(ByteString state, OrderedIndex[] indexes) => indexes.Length > 0 && JsonTrailer.Of(state.Span).Form != JsonForm.Plain
        && indexes.SelectMany(index => index.Members)
            .Any(member => member.SharesKeyOfNull && JsonIn(state, member.Kind, member.StoredName) is not null);
}
