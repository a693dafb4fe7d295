using System.Text.Json;
using Google.Protobuf;

namespace ActorPhysics.Entities.Types;

/// <summary>What a handler has done up to a moment. Two are equal if the code between them has only read.</summary>
/// <param name="Effects">Counts messages, calls, timers, events and changes of collections.</param>
internal readonly record struct HandlerChanges(ByteString State, int Effects, bool IsDeleted)
{
    /// <summary>Whether a getter that makes its value on demand explains the difference: only private fields and nulls have changed.</summary>
    public bool MayBeLazyAfter(HandlerChanges before)
    {
        var options = new JsonDocumentOptions { MaxDepth = int.MaxValue };
        return (Effects, IsDeleted) == (before.Effects, before.IsDeleted)
            && IsKept(JsonElement.Parse(before.State.Span, options), JsonElement.Parse(State.Span, options));
    }

    private static bool IsKept(JsonElement before, JsonElement after) => (before.ValueKind, after.ValueKind) switch
    {
        (JsonValueKind.Null, _) => true,
        (JsonValueKind.Object, JsonValueKind.Object) => before.EnumerateObject().All(
            member => member.Name is ['_', ..] || (after.TryGetProperty(member.Name, out JsonElement value) && IsKept(member.Value, value))),
        (JsonValueKind.Array, JsonValueKind.Array) => before.GetArrayLength() == after.GetArrayLength()
            && before.EnumerateArray().Zip(after.EnumerateArray()).All(pair => IsKept(pair.First, pair.Second)),
        _ => JsonElement.DeepEquals(before, after),
    };
}
