using System.Security.Cryptography;
using System.Text.Json;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Formats;

/// <summary>Finds the values of indexed members in the JSON of a state.</summary>
internal static class IndexValues
{
    private const int LongestPlainValue = 64;

    /// <summary>The value of a state that is older than the member. No JSON token is empty.</summary>
    public static byte[] Absent => [];

    /// <summary>The JSON token, or the hash of a long one.</summary>
    public static byte[] ValueOf(ReadOnlySpan<byte> token) => token.Length <= LongestPlainValue ? token.ToArray() : [(byte)'#', .. SHA256.HashData(token)];

    /// <summary>The member's value, or the items of a collection. Null is not indexed.</summary>
    public static List<byte[]> ValuesIn(ReadOnlySpan<byte> state, ReadOnlySpan<byte> member)
    {
        List<byte[]> values = [];
        try
        {
            var reader = new Utf8JsonReader(state);
            if (state.IsEmpty || !reader.Read() || !TryEnter(ref reader, member))
            {
                return state.IsEmpty ? values : [Absent];
            }

            // A set with a comparer of its own is wrapped.
            _ = TryEnter(ref reader, "$values"u8);
            int depth = reader.CurrentDepth;
            do
            {
                if (reader.TokenType is JsonTokenType.String or JsonTokenType.Number or JsonTokenType.True or JsonTokenType.False)
                {
                    values.Add(ValueOf(state[(int)reader.TokenStartIndex..(int)reader.BytesConsumed]));
                }
            }
            while ((reader.TokenType == JsonTokenType.StartArray || reader.CurrentDepth > depth) && reader.Read());

            return values;
        }
        catch (Exception fault) when (fault is JsonException or InvalidOperationException)
        {
            return [];
        }
    }

    /// <summary>Moves from the start of an object to the value of one of its members.</summary>
    public static bool TryEnter(ref Utf8JsonReader reader, scoped ReadOnlySpan<byte> member)
    {
        for (bool isObject = reader.TokenType == JsonTokenType.StartObject; isObject && reader.Read() && reader.TokenType == JsonTokenType.PropertyName; reader.Skip())
        {
            if (reader.ValueTextEquals(member))
            {
                return reader.Read();
            }
        }

        return false;
    }

    /// <summary>Whether the counts cover every state of the type.</summary>
    public static bool AreStampsComplete(TypeRow? type) =>
        type is null or { Entities: 0 } || FindIndex(type, StateStamp.IndexName) is { BuildFrom.IsEmpty: true };

    /// <summary>Null if the index is unknown, or dropped.</summary>
    public static IndexRow? FindIndex(TypeRow? type, string member) =>
        IndexValues.FindAnyIndex(type, member) is { IsDropped: false } index ? index : null;

    public static IndexRow? FindAnyIndex(TypeRow? type, string member) => type?.Indexes.FirstOrDefault(index => index.Member == member);
}
