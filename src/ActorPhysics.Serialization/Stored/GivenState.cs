using System.Text.Json;
using ActorPhysics.Serialization.Json;
using Google.Protobuf;

namespace ActorPhysics.Serialization.Stored;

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

    /// <param name="before">The entity's present state; empty if it has none.</param>
    /// <param name="converts">Whether the operator accepts that the state is stored otherwise than it is given.</param>
    /// <returns>Why the state is refused; null if it is not.</returns>
    public string? TryStore(ByteString given, ByteString before, bool converts, out ByteString stored)
    {
        if (given.Length <= StoredCodec.MaxValueBytes && !HasNull(given.Span)
            && codec.Graph?.TryRewrite(given.Span) is { } escaped)
        {
            stored = escaped;
            return null;
        }

        object? value = codec.Decode(given.Span, out ReadContext reading, IsByHand, checksRenames: false);
        stored = ByteString.Empty;
        if (reading.Unknown is [var unknown, ..])
        {
            return UnknownMember(unknown, reading.Missing);
        }

        stored = codec.EncodeEscaped(value);
        if (converts)
        {
            return null;
        }

        if (reading.WasMigrated)
        {
            return LacksVersion();
        }

        string? change =
            IsStoredAsGiven(given.Span, stored.Span) ? null : FindChange(Parse(given), Parse(stored), before);
        change ??= HasNull(stored.Span) ? FindStrayNull(value, before) : null;
        return change is null ? null : $"{change}. Correct it, or accept that with --convert.";
    }

    private static bool HasNull(ReadOnlySpan<byte> json) => json.IndexOf("null"u8) >= 0;

    /// <summary>
    /// Names the first member that the given state leaves out, and that would thereby lose its value.
    /// </summary>
    /// <param name="present">
    /// What the entity has at this place. In a list that is every item, since an edit may move them.
    /// </param>
    private static string? FindReset(JsonElement given, JsonElement stored, JsonElement[] present, string path)
    {
        given = Unwrapped(given);
        stored = Unwrapped(stored);
        present = [.. present.Select(Unwrapped).Where(each => each.ValueKind == stored.ValueKind)];
        if (given.ValueKind == JsonValueKind.Array && stored.ValueKind == JsonValueKind.Array)
        {
            JsonElement[] items = [.. present.SelectMany(list => list.EnumerateArray()).Where(HasParts)];
            return given.EnumerateArray().Zip(stored.EnumerateArray()).Index()
                .Where(each => HasParts(each.Item.First) && !JsonElement.DeepEquals(each.Item.First, each.Item.Second))
                .Select(each => FindReset(each.Item.First, each.Item.Second, items, $"{path}[{each.Index}]"))
                .FirstOrDefault(found => found is not null);
        }

        if (given.ValueKind != JsonValueKind.Object || stored.ValueKind != JsonValueKind.Object)
        {
            return null;
        }

        return stored.EnumerateObject().Select(FindInMember).FirstOrDefault(found => found is not null);

        string? FindInMember(JsonProperty member)
        {
            JsonElement[] values = [.. present.Select(each => MemberOf(each, member.Name)).OfType<JsonElement>()];
            if (MemberOf(given, member.Name) is { } value)
            {
                return FindReset(value, member.Value, values, $"{path}.{member.Name}");
            }

            bool isLost = member.Name is not (MigrationSteps.VersionName or StoredObject.IdName)
                && Array.Exists(values, each => !JsonElement.DeepEquals(each, member.Value));
            return isLost
                ? $"{path}.{member.Name} is missing, and would be reset to {member.Value.GetRawText()}"
                : null;
        }
    }

    private static bool HasParts(JsonElement value) => value.ValueKind is JsonValueKind.Object or JsonValueKind.Array;

    private static JsonElement? MemberOf(JsonElement owner, string name) =>
        owner.TryGetProperty(name, out JsonElement value) ? value : null;

    private static JsonElement Unwrapped(JsonElement value) => IsWrapper(value) ? value.GetProperty("$values") : value;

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
        given.TrimEnd(" \t\r\n"u8).SequenceEqual(stored.TrimEnd(" \t\r\n"u8)) && !(IsByHand && HasNull(given));

    private string? FindChange(JsonElement given, JsonElement stored, ByteString before)
    {
        string? change = FindDifference(given, stored, "state")
            ?? (IsByHand ? FindNull(given, Parse(codec.Write(Activator.CreateInstance(codec.Type)).Json), "state") : null);
        if (change is not null || before.IsEmpty)
        {
            return change;
        }

        // An unedited line lacks the members that a later build has added, just as the present state does.
        JsonElement present = JsonElement.Parse(StateStamp.Remove(before.Span), JsonOptions);
        if (JsonElement.DeepEquals(given, present))
        {
            return null;
        }

        return FindReset(
            given, stored, [TryRead(before) is { } state ? Parse(codec.Write(state).Json) : present], "state");
    }

    /// <summary>A null that the entity has already is the application's own.</summary>
    private string? FindStrayNull(object? state, ByteString before)
    {
        if (StrayNulls.In(codec, state) is not [_, ..] paths)
        {
            return null;
        }

        IReadOnlyList<string> known = StrayNulls.In(codec, TryRead(before) ?? Activator.CreateInstance(codec.Type));
        return paths.Except(known, StringComparer.Ordinal).FirstOrDefault() is { } path
            ? $"{path} is null, and its type is not nullable"
            : null;
    }

    /// <summary>Null if there is no state, or this build cannot read it, which may be why it is repaired.</summary>
    private object? TryRead(ByteString state)
    {
        try
        {
            return state.IsEmpty ? null : codec.Decode(StateStamp.Remove(state.Span));
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            return null;
        }
    }

    private string UnknownMember(UnknownMember member, string? missing) =>
        $"{member.Owner} has no member '{member.Path}'{(missing is null ? "" : $", and the state lacks '{missing}'")}. "
        + $"Correct or remove it{(IsByHand ? "" : ", or keep it with --convert")}.";

    private string LacksVersion()
    {
        int latest = MigrationSteps.Of(codec.Type).Latest;
        string remedy = latest > 0 ? $"add \"$version\":{latest}, and likewise to" : "add \"$version\" with its last step to";
        return $"Migration steps would run on this state. If it is in today's form, {remedy} each nested object that has steps. "
            + "Pass --convert only if it is in the form from before those steps.";
    }
}
