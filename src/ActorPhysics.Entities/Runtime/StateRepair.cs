using System.Text.Json;
using ActorPhysics.Entities.Storage;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Machines.Json;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Runtime;

/// <summary>
/// Turns an operator's put or delete into an outcome, in place of a handler. It never decodes the present state, which may be unreadable.
/// The outcome is committed like any other, so indexes, unique values and watches follow.
/// </summary>
internal sealed class StateRepair(EntityTypes types, EntityCall call)
{
    /// <summary>No handler has this name.</summary>
    public const string MessageName = "$repair";

    public static readonly JsonDocumentOptions JsonOptions = new() { MaxDepth = 1000, AllowDuplicateProperties = false };

    public static readonly ByteString Changed = ByteString.CopyFromUtf8("true");
    private static readonly ByteString Unchanged = ByteString.CopyFromUtf8("false");

    private Repair Repair => call.Repair;

    /// <param name="version">Of <paramref name="before"/>.</param>
    /// <exception cref="RefusedException">The entity has another version, or the state would not be stored as it is given.</exception>
    /// <exception cref="EntityException">This build cannot read or store the state.</exception>
    public (Outcome Outcome, StoredState After) ApplyTo(StoredState before, ulong version)
    {
        // An entity of a type that this build has dropped can still be deleted.
        ByteString after = !call.Message.Json.IsEmpty ? ToStored(before.Bytes)
            : version != 0 || types.Find(call.Key.Span) is not null ? ByteString.Empty
            : throw UnknownType();

        // Whatever the version, so that an import can be run again. A deleted entity may still have events to erase.
        if (after == before.Bytes && !Repair.Erases)
        {
            return (new Outcome { Reply = new CallReply { Json = Unchanged } }, before);
        }

        RequireVersion(version);
        var reply = new CallReply { Json = after == before.Bytes ? Unchanged : Changed };
        return Repair.IsDryRun ? (new Outcome { Reply = reply }, before)
            : after.IsEmpty ? (new Outcome { Reply = reply, Deleted = true, Erases = Repair.Erases }, new StoredState(after))
            : (new Outcome { Reply = reply, State = after }, new StoredState(after, Items: before.Items));
    }

    /// <summary>Names the first given value that the stored state lacks or has otherwise; null if there is none.</summary>
    private static string? FindDifference(JsonElement given, JsonElement stored, string path)
    {
        if (given.ValueKind == JsonValueKind.Object && stored.ValueKind == JsonValueKind.Object)
        {
            return given.EnumerateObject()
                .Select(member => stored.TryGetProperty(member.Name, out JsonElement value)
                    ? FindDifference(member.Value, value, $"{path}.{member.Name}")
                    : $"{path}.{member.Name} is no member that this build stores")
                .FirstOrDefault(difference => difference is not null);
        }

        if (given.ValueKind == JsonValueKind.Array && stored.ValueKind == JsonValueKind.Array && given.GetArrayLength() == stored.GetArrayLength())
        {
            return given.EnumerateArray().Zip(stored.EnumerateArray())
                .Select((pair, index) => FindDifference(pair.First, pair.Second, $"{path}[{index}]"))
                .FirstOrDefault(difference => difference is not null);
        }

        return given.GetRawText() == stored.GetRawText() || JsonElement.DeepEquals(given, stored)
            ? null
            : $"{path} would be stored as {stored.GetRawText()}";
    }

    /// <summary>Names the first collection that has a comparer in the present state, and would get the default one; null if there is none.</summary>
    private static string? FindLostComparer(JsonElement present, JsonElement given, string path) => (present.ValueKind, given.ValueKind) switch
    {
        (JsonValueKind.Object, JsonValueKind.Object or JsonValueKind.Array) when HasComparer(present) && !HasComparer(given) => path,
        (JsonValueKind.Object, JsonValueKind.Object) => present.EnumerateObject()
            .Select(member => given.TryGetProperty(member.Name, out JsonElement value)
                ? FindLostComparer(member.Value, value, $"{path}.{member.Name}")
                : null)
            .FirstOrDefault(found => found is not null),
        (JsonValueKind.Array, JsonValueKind.Array) => present.EnumerateArray().Zip(given.EnumerateArray())
            .Select((pair, index) => FindLostComparer(pair.First, pair.Second, $"{path}[{index}]"))
            .FirstOrDefault(found => found is not null),
        _ => null,
    };

    private static bool HasComparer(JsonElement collection) =>
        collection.ValueKind == JsonValueKind.Object && collection.TryGetProperty(StoredCollection.ComparerName, out _);

    private static JsonElement Parse(ByteString json) => JsonElement.Parse(json.Span, JsonOptions);

    private EntityException UnknownType() => types.Unknown($"'{call.Key.ToStringUtf8()}'");

    private void RequireVersion(ulong version)
    {
        if (Repair.HasVersion && Repair.Version != version)
        {
            throw new RefusedException(
                version == 0 ? "It does not exist, or has been deleted since that version."
                : Repair.Version == 0 ? $"It exists, with the version {version:x16}."
                : $"It has changed, and has the version {version:x16}.");
        }
    }

    private ByteString ToStored(ByteString before)
    {
        EntityType type = types.Find(call.Key.Span) ?? throw UnknownType();
        string id = Names.RequireId(type.IdOf(call.Key));
        JsonTrailer trailer = Repair.HasForm ? JsonTrailer.OfNumber(Repair.Form) : JsonTrailer.Of(StateStamp.Remove(before.Span));
        var given = ByteString.CopyFrom([.. call.Message.Json.Span, .. trailer.ToBytes()]);
        if (trailer.Form != JsonForm.Plain && !before.IsEmpty && FindLostComparer(Parse(before), Parse(given), "state") is { } collection)
        {
            throw new RefusedException($"The collection {collection} would lose its comparer. Keep the notation that 'entities get' shows.");
        }

        if (Repair.Converts)
        {
            return type.Rewrite(id, given, mayKeepNested: false);
        }

        ByteString stored = type.StateCodec.Encode(type.StateCodec.Decode(given.Span, out ReadContext reading));
        string? difference = reading.WasMigrated
            ? "it lacks the latest \"$version\", so migration steps would run on it"
            : FindDifference(Parse(given), Parse(stored), "state");
        return difference is null
            ? type.WithStamp(stored)
            : throw new RefusedException($"The state would not be stored as it is given: {difference}. Correct it, or accept that with --convert.");
    }
}
