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
        ByteString after = call.Message.Json.IsEmpty ? ByteString.Empty : ToStored(before.Bytes);

        // Whatever the version, so that an import can be run again. A deleted entity may still have events to erase.
        if (after == before.Bytes && !Repair.Erases)
        {
            return (new Outcome { Reply = new CallReply { Json = Unchanged } }, before);
        }

        RequireVersion(version);
        var reply = new CallReply { Json = Changed };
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
        EntityType type = types.Find(call.Key.Span) ?? throw types.Unknown($"'{call.Key.ToStringUtf8()}'");
        string id = Names.RequireId(type.IdOf(call.Key));
        JsonTrailer trailer = Repair.HasForm ? JsonTrailer.OfNumber(Repair.Form) : JsonTrailer.Of(StateStamp.Remove(before.Span));
        var given = ByteString.CopyFrom([.. call.Message.Json.Span, .. trailer.ToBytes()]);
        if (Repair.Converts)
        {
            return type.Rewrite(id, given, mayKeepNested: false);
        }

        ByteString stored = type.StateCodec.Encode(type.StateCodec.Decode(given.Span, out ReadContext reading));
        string? difference = reading.WasMigrated
            ? "it lacks the latest \"$version\", so migration steps would run on it"
            : FindDifference(JsonElement.Parse(given.Span, JsonOptions), JsonElement.Parse(stored.Span, JsonOptions), "state");
        return difference is null
            ? type.WithStamp(stored)
            : throw new RefusedException($"The state would not be stored as it is given: {difference}. Correct it, or pass --convert.");
    }
}
