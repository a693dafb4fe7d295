using System.Text.Json;
using Google.Protobuf;

namespace ActorPhysics.Serialization;

/// <summary>Turns the JSON of a repair into this build's stored form, and refuses it if that would not say the same.</summary>
public sealed class GivenState(StoredCodec codec, int? form)
{
    public static readonly JsonDocumentOptions JsonOptions = new() { MaxDepth = 1000, AllowDuplicateProperties = false };

    /// <summary>Each line of an export has a form.</summary>
    private bool IsByHand => form is null;

    /// <summary>The JSON with the trailer under which it is read.</summary>
    /// <param name="before">The entity's present state.</param>
    public ByteString WithTrailer(ByteString json, ByteString before) =>
        TrailerOf(json, before).ToBytes() is [_, ..] trailer ? ByteString.CopyFrom([.. json.Span, .. trailer]) : json;

    /// <param name="converts">Whether the operator accepts that the state is stored otherwise than it is given.</param>
    /// <returns>Why the state is refused; null if it is not.</returns>
    public string? TryStore(ByteString given, bool converts, out ByteString stored)
    {
        if (given.Length <= StoredCodec.MaxValueBytes && !MayHaveStrayNull(given.Span) && codec.Graph?.TryRewrite(given.Span) is { } escaped)
        {
            stored = escaped;
            return null;
        }

        stored = codec.EncodeEscaped(codec.Decode(given.Span, out ReadContext reading, IsByHand));
        return reading switch
        {
            { Unknown: [var unknown, ..] } => UnknownMember(unknown),
            _ when converts => null,
            { WasMigrated: true } => LacksVersion(),
            _ when IsStoredAsGiven(given.Span, stored.Span) => null,
            _ => FindChange(Parse(given), Parse(stored)),
        };
    }

    private static JsonElement Parse(ByteString json) => JsonElement.Parse(json.Span, JsonOptions);

    /// <summary>Names the first given value that the stored state lacks or has otherwise; null if there is none.</summary>
    private static string? FindDifference(JsonElement given, JsonElement stored, string path)
    {
        if (IsWrapper(stored) && !IsWrapper(given))
        {
            return FindDifference(given, stored.GetProperty("$values"), path);
        }

        return (given.ValueKind, stored.ValueKind) switch
        {
            (JsonValueKind.Object, JsonValueKind.Object) => given.EnumerateObject()
                .Select(member => stored.TryGetProperty(member.Name, out JsonElement value)
                    ? FindDifference(member.Value, value, $"{path}.{member.Name}")
                    : $"{path}.{member.Name} would not be stored under that name")
                .FirstOrDefault(difference => difference is not null),
            (JsonValueKind.Array, JsonValueKind.Array) when given.GetArrayLength() == stored.GetArrayLength() => given.EnumerateArray()
                .Zip(stored.EnumerateArray())
                .Select((pair, index) => FindDifference(pair.First, pair.Second, $"{path}[{index}]"))
                .FirstOrDefault(difference => difference is not null),
            _ => AreAlike(given, stored) ? null : $"{path} would be stored as {stored.GetRawText()}",
        };
    }

    private static bool IsWrapper(JsonElement collection) =>
        collection.ValueKind == JsonValueKind.Object && collection.TryGetProperty(StoredCollection.ComparerName, out _);

    /// <summary>UTC has two spellings.</summary>
    private static bool AreAlike(JsonElement given, JsonElement stored) => given.GetRawText() == stored.GetRawText()
        || JsonElement.DeepEquals(given, stored)
        || (given.ValueKind == JsonValueKind.String && stored.ValueKind == JsonValueKind.String && given.GetString() is [.., 'Z']
            && given.TryGetDateTimeOffset(out DateTimeOffset one) && stored.TryGetDateTimeOffset(out DateTimeOffset other) && one.EqualsExact(other));

    /// <summary>Names the first member that is null although a new entity has a value there, which handlers may rely on.</summary>
    private static string? FindNull(JsonElement given, JsonElement initial, string path) => (given.ValueKind, initial.ValueKind) switch
    {
        (JsonValueKind.Null, not JsonValueKind.Null) => $"{path} is null, unlike in a new entity",
        (JsonValueKind.Object, JsonValueKind.Object) => given.EnumerateObject()
            .Select(
                member => initial.TryGetProperty(member.Name, out JsonElement value) ? FindNull(member.Value, value, $"{path}.{member.Name}") : null)
            .FirstOrDefault(found => found is not null),
        _ => null,
    };

    private JsonTrailer TrailerOf(ByteString json, ByteString before)
    {
        JsonTrailer present = JsonTrailer.Of(StateStamp.Remove(before.Span));
        return form is { } number ? JsonTrailer.OfNumber(number)
            : json.Span.IndexOf("\"$comparer\""u8) >= 0 ? present with { Form = JsonForm.Fields }
            : present;
    }

    /// <summary>Spares most lines of an import the comparison of their members. The trailers are white space.</summary>
    private bool IsStoredAsGiven(ReadOnlySpan<byte> given, ReadOnlySpan<byte> stored) =>
        given.TrimEnd(" \t\r\n"u8).SequenceEqual(stored.TrimEnd(" \t\r\n"u8)) && !MayHaveStrayNull(given);

    private bool MayHaveStrayNull(ReadOnlySpan<byte> given) => IsByHand && given.IndexOf("null"u8) >= 0;

    private string? FindChange(JsonElement given, JsonElement stored)
    {
        string? change = FindDifference(given, stored, "state")
            ?? (IsByHand ? FindNull(given, Parse(codec.Write(Activator.CreateInstance(codec.Type)).Json), "state") : null);
        return change is null ? null : $"{change}. Correct it, or accept that with --convert.";
    }

    private string UnknownMember(UnknownMember member) =>
        $"{member.Owner} has no member '{member.Path}'. Correct or remove it{(IsByHand ? "" : ", or keep it with --convert")}.";

    private string LacksVersion()
    {
        int latest = MigrationSteps.Of(codec.Type).Latest;
        string remedy = latest > 0 ? $"add \"$version\":{latest}, and likewise to" : "add \"$version\" with its last step to";
        return $"Migration steps would run on this state. If it is in today's form, {remedy} each nested object that has steps. "
            + "Pass --convert only if it is in the form from before those steps.";
    }
}
