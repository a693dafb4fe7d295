using System.Runtime.InteropServices;
using System.Text.Json;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Machines;
using ActorPhysics.Protocol.Sessions;

namespace ActorPhysics.Simulation.TestKit.Trials;

/// <summary>The JSON member names of a machine's results and answers; null for a type without any, or with another codec.</summary>
internal sealed record ReplyNames(JsonMemberNames? Results, JsonMemberNames? Answers);

/// <summary>How a command or a query ended, and what it emitted.</summary>
internal sealed record TrialOutcome(CommandStatus Status, byte[] Result, IReadOnlyList<EmittedEffect> Effects)
{
    public bool IsSameAs(TrialOutcome other) => Matches(other, static (a, b) => a.AsSpan().SequenceEqual(b));

    /// <summary>As <see cref="IsSameAs"/>, but this result may have JSON members that the earlier one lacks.</summary>
    /// <param name="names">Those of this result's type, which tell a member from a dictionary's key; null if it has none.</param>
    public bool Extends(TrialOutcome earlier, JsonMemberNames? names) =>
        names is null ? IsSameAs(earlier) : Matches(earlier, (now, then) => AsJson(now, then, (left, right) => Extends(left, right, names)));

    /// <summary>As <see cref="IsSameAs"/>, whatever the order within JSON arrays and objects.</summary>
    public bool IsSameInAnyOrder(TrialOutcome other) =>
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

    private bool Matches(TrialOutcome other, Func<byte[], byte[], bool> results) => Status == other.Status && results(Result, other.Result)
        && Effects.Select(Comparable).SequenceEqual(other.Effects.Select(Comparable));

    private static (string, string, string) Comparable(EmittedEffect effect) => (effect.Destination, effect.OrderingKey, Convert.ToBase64String(effect.Payload.Span));

    private static bool AsJson(byte[] a, byte[] b, Func<JsonElement, JsonElement, bool> agree) =>
        a.AsSpan().SequenceEqual(b) || (Parse(a) is { } left && Parse(b) is { } right && agree(left, right));

    private static bool Extends(JsonElement now, JsonElement then, JsonMemberNames names) => now.ValueKind == then.ValueKind && then.ValueKind switch
    {
        JsonValueKind.Object => then.EnumerateObject().All(member => now.TryGetProperty(member.Name, out JsonElement value) && Extends(value, member.Value, names))
            && now.EnumerateObject().All(member =>
                then.TryGetProperty(member.Name, out _) || names.KindOf(JsonMemberNames.HashOf(JsonMarshal.GetRawUtf8PropertyName(member))) == JsonNameKind.Member),
        JsonValueKind.Array => now.GetArrayLength() == then.GetArrayLength() && now.EnumerateArray().Zip(then.EnumerateArray()).All(pair => Extends(pair.First, pair.Second, names)),
        _ => JsonMarshal.GetRawUtf8Value(now).SequenceEqual(JsonMarshal.GetRawUtf8Value(then)),
    };

    private static string Sorted(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Object => $"{{{string.Join(',', value.EnumerateObject().Select(member => $"{member.Name}:{Sorted(member.Value)}").Order(StringComparer.Ordinal))}}}",
        JsonValueKind.Array => $"[{string.Join(',', value.EnumerateArray().Select(Sorted).Order(StringComparer.Ordinal))}]",
        _ => value.GetRawText(),
    };
}
