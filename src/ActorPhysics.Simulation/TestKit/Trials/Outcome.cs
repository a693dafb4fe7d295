using System.Text.Json;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Protocol.Sessions;

namespace ActorPhysics.Simulation.TestKit.Trials;

/// <summary>How a command or a query ended, and what it emitted.</summary>
internal sealed record Outcome(CommandStatus Status, byte[] Result, IReadOnlyList<EmittedEffect> Effects)
{
    public bool IsSameAs(Outcome other) => Matches(other, static (a, b) => a.AsSpan().SequenceEqual(b));

    /// <summary>As <see cref="IsSameAs"/>, but this result may have JSON members that the earlier one lacks.</summary>
    public bool Extends(Outcome earlier) => Matches(earlier, static (now, then) => AsJson(now, then, Extends));

    /// <summary>As <see cref="IsSameAs"/>, whatever the order within JSON arrays and objects.</summary>
    public bool IsSameInAnyOrder(Outcome other) =>
        Matches(other, static (a, b) => AsJson(a, b, static (left, right) => string.Equals(Sorted(left), Sorted(right), StringComparison.Ordinal)));

    public override string ToString() => new Payload(Status, Result) + string.Concat(Effects.Select(effect =>
        $", emitting {new Payload(CommandStatus.Applied, effect.Payload.ToArray())} to '{effect.Destination}' with ordering key '{effect.OrderingKey}'"));

    /// <summary>Null if the bytes are not JSON.</summary>
    public static JsonElement? Parse(ReadOnlySpan<byte> bytes)
    {
        try
        {
            return JsonElement.Parse(bytes);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private bool Matches(Outcome other, Func<byte[], byte[], bool> results) => Status == other.Status && results(Result, other.Result)
        && Effects.Select(Comparable).SequenceEqual(other.Effects.Select(Comparable));

    private static (string, string, string) Comparable(EmittedEffect effect) => (effect.Destination, effect.OrderingKey, Convert.ToBase64String(effect.Payload.Span));

    private static bool AsJson(byte[] a, byte[] b, Func<JsonElement, JsonElement, bool> agree) =>
        a.AsSpan().SequenceEqual(b) || (Parse(a) is { } left && Parse(b) is { } right && agree(left, right));

    private static bool Extends(JsonElement now, JsonElement then) => now.ValueKind == then.ValueKind && then.ValueKind switch
    {
        JsonValueKind.Object => then.EnumerateObject().All(member => now.TryGetProperty(member.Name, out JsonElement value) && Extends(value, member.Value)),
        JsonValueKind.Array => now.GetArrayLength() == then.GetArrayLength() && now.EnumerateArray().Zip(then.EnumerateArray()).All(pair => Extends(pair.First, pair.Second)),
        _ => JsonElement.DeepEquals(now, then),
    };

    private static string Sorted(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Object => $"{{{string.Join(',', value.EnumerateObject().Select(member => $"{member.Name}:{Sorted(member.Value)}").Order(StringComparer.Ordinal))}}}",
        JsonValueKind.Array => $"[{string.Join(',', value.EnumerateArray().Select(Sorted).Order(StringComparer.Ordinal))}]",
        _ => value.GetRawText(),
    };
}
