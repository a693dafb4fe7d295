using System.Buffers;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Backups;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Import;

/// <summary>One entity in an export. See docs/operations/repair.md.</summary>
/// <param name="Version">0 if the line has none.</param>
/// <param name="Form">See <see cref="JsonTrailer.Number"/>. Null if the line was written by hand.</param>
internal sealed record EntityLine(ByteString Key, ulong Version, ByteString State, int? Form)
{
    /// <summary>Stands for the <see cref="OwnMembersMark"/>, which is white space that tools for JSON drop.</summary>
    private const string LastOwnMember = "lastOwnMember";

    public const string StatesOnly = "jq -c 'select(.state) | del(.work, .asOf, .collections, .timers)'";

    private static readonly string[] Members =
        ["type", "id", "version", "state", "form", LastOwnMember, "afterErasure", "asOf", .. EntityContents.Members];

    private static readonly string[] MembersOfDeleted =
        ["type", "id", "deleted", "afterErasure", "asOf", EntityContents.WorkMember];

    /// <summary>Null if the line has only a state, and so is an edit and no put-back.</summary>
    public EntityContents? Contents { get; init; }

    /// <summary>The time of the backup in Unix milliseconds; 0 for an edit.</summary>
    public ulong AsOf { get; init; }

    /// <summary>If the entity had been erased before: the clock of that.</summary>
    public ulong AfterErasure { get; init; }

    /// <summary>Whether it is in no file, and stands for an entity that the backup lacks.</summary>
    public bool IsOfNewerEntity { get; init; }

    public int Bytes => State.Length + (int)(Contents?.Bytes ?? 0);

    public static string Write(BackupEntity entity, LogTime takenAt)
    {
        EntityRow row = entity.Row;
        string head = row.Version != 0
            ? Write(row)[..^1]
            : $"{{{NamesOf(row.Key)},\"deleted\":true{MarkOfErasure(row)}";
        string contents = entity.Contents.Write(row, takenAt.UnixMilliseconds);
        return $"{head},\"asOf\":\"{ArchiveTime.Text(takenAt)}\"{contents}}}";
    }

    /// <param name="row">With its key.</param>
    public static string Write(EntityRow row)
    {
        int form = JsonTrailer.Of(StateStamp.Remove(row.State.Span)).Number;
        string mark = OwnMembersMark.FindMember(row.State.Span) is { } last ? $",\"{LastOwnMember}\":\"{JsonEncodedText.Encode(last)}\"" : "";
        mark += MarkOfErasure(row);
        return $"{{{NamesOf(row.Key)},\"version\":\"{row.Version:x16}\",\"state\":{TextOf(row.State)},\"form\":{form}{mark}}}";
    }

    /// <summary>A stored state as JSON on one line.</summary>
    public static string TextOf(ByteString state) => TerminalText.Escape(Encoding.UTF8.GetString(OnOneLine(state.Span)).Trim());

    /// <exception cref="FormatException">The bytes are no such line.</exception>
    /// <exception cref="ActorPhysics.Entities.EntityException">The type or id is malformed.</exception>
    public static EntityLine Read(ReadOnlyMemory<byte> line)
    {
        using JsonDocument document = Parse(line);
        JsonElement json = document.RootElement;
        if (json.ValueKind != JsonValueKind.Object)
        {
            throw new FormatException("It is no JSON object.");
        }

        bool isPutBack = json.TryGetProperty(EntityContents.WorkMember, out _);
        if (!isPutBack && EntityContents.Members.Append("asOf").Any(member => json.TryGetProperty(member, out _)))
        {
            throw new FormatException(
                "It is from a backup and lacks 'work', as the lines of releases up to 0.6.0 do. Export it again with "
                + "this release: actorphysics entities export TYPE --backup FILE. To set only the states, filter the "
                + "file with jq -c 'select(.state) | del(.asOf, .collections, .timers, .awaited, .sent, .delay, "
                + ".lacksAwaited, .clock, .cluster)'");
        }

        bool isDeleted = json.TryGetProperty("deleted", out JsonElement deleted);
        if (isDeleted && !(deleted.ValueKind == JsonValueKind.True && isPutBack))
        {
            throw new FormatException(
                "'deleted' must be true and have 'work' beside it, as an export writes them. An edit deletes no "
                + "entity.");
        }

        string? stray = json.EnumerateObject().Select(member => member.Name).Except(isDeleted ? MembersOfDeleted : Members).FirstOrDefault();
        if (stray is not null)
        {
            throw new FormatException(
                isDeleted ? $"It has only the work of a deleted entity, and takes no '{stray}'." : $"It has the unknown member '{stray}'.");
        }

        ByteString key = KeyOf(StringOf(json, "type"), StringOf(json, "id"));
        ulong asOf = json.TryGetProperty("asOf", out JsonElement time) ? TimeOf(time) : 0;
        return new EntityLine(
            key,
            json.TryGetProperty("version", out _) ? ParseVersion(StringOf(json, "version")) : 0,
            json.TryGetProperty("state", out JsonElement state) ? WithMark(StateOf(state), json)
                : isDeleted ? ByteString.Empty
                : throw new FormatException("It has no 'state'."),
            json.TryGetProperty("form", out JsonElement form) ? FormOf(form) : null)
        {
            Contents = isPutBack ? EntityContents.Read(json, key, asOf, isDeleted) : null,
            AsOf = asOf,
            AfterErasure = json.TryGetProperty("afterErasure", out _) ? ParseVersion(StringOf(json, "afterErasure")) : 0,
        };
    }

    /// <exception cref="ActorPhysics.Entities.EntityException">The type or id is malformed.</exception>
    /// <exception cref="FormatException">The type is none that an application can have.</exception>
    public static ByteString KeyOf(string? type, string? id) =>
        PrefixOf(type, Names.RequirePartition(RequireType(type), Names.Require(id, "id")));

    /// <inheritdoc cref="KeyOf"/>
    public static ByteString PrefixOf(string? type, string? start) =>
        ByteString.CopyFromUtf8(
            $"{RequireType(type)}/{(string.IsNullOrEmpty(start) ? "" : Names.Require(start, "id"))}");

    /// <exception cref="FormatException">The text is no state.</exception>
    public static ByteString ParseState(string json)
    {
        using JsonDocument document = Parse(Encoding.UTF8.GetBytes(json));
        return StateOf(document.RootElement);
    }

    /// <exception cref="FormatException">The text is no version.</exception>
    public static ulong ParseVersion(string text) =>
        text.Length == 16 && ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong version)
            ? version
            : throw new FormatException($"A version has 16 hexadecimal digits, unlike '{text}'.");

    private static string MarkOfErasure(EntityRow row) =>
        row.LastErasure == 0 ? "" : $",\"afterErasure\":\"{row.LastErasure:x16}\"";

    private static string NamesOf(ByteString key)
    {
        string[] names = key.ToStringUtf8().Split('/', 2);
        return $"\"type\":\"{JsonEncodedText.Encode(names[0])}\",\"id\":\"{JsonEncodedText.Encode(names[1])}\"";
    }

    private static string RequireType(string? type) => Names.Require(type, "type") is var name && Names.IsOfApplicationType(name)
        ? name
        : throw new FormatException($"'{type}' is no name of an entity type.");

    private static JsonDocument Parse(ReadOnlyMemory<byte> json)
    {
        try
        {
            return Utf8.IsValid(json.Span) ? JsonDocument.Parse(json, GivenState.JsonOptions) : throw new FormatException("It is not UTF-8.");
        }
        catch (Exception fault) when (fault is JsonException or InvalidOperationException)
        {
            throw new FormatException($"It is not valid JSON. {fault.Message.Replace("LineNumber: 0 | ", "", StringComparison.Ordinal)}", fault);
        }
    }

    private static string StringOf(JsonElement line, string name)
    {
        try
        {
            return line.GetProperty(name).GetString() ?? throw new FormatException($"Its '{name}' is null.");
        }
        catch (Exception fault) when (fault is KeyNotFoundException or InvalidOperationException)
        {
            throw new FormatException($"It needs '{name}' as a valid string.", fault);
        }
    }

    private static ByteString WithMark(ByteString state, JsonElement line)
    {
        if (!line.TryGetProperty(LastOwnMember, out _))
        {
            return state;
        }

        string last = StringOf(line, LastOwnMember);
        return ByteString.CopyFrom(OwnMembersMark.InsertAfter(state.Span, last)
            ?? throw new FormatException($"Its state lacks '{last}', which '{LastOwnMember}' names. Name the member that came before it."));
    }

    private static ulong TimeOf(JsonElement time) =>
        time.ValueKind == JsonValueKind.String && time.TryGetDateTimeOffset(out DateTimeOffset value) && value >= DateTimeOffset.UnixEpoch
            ? (ulong)value.ToUnixTimeMilliseconds()
            : throw new FormatException("Its 'asOf' is no time.");

    private static int FormOf(JsonElement form) =>
        form.ValueKind == JsonValueKind.Number && form.TryGetInt32(out int number) && number is >= 0 and <= JsonTrailer.MaxNumber
            ? number
            : throw new FormatException(
                $"Its 'form' is {form.GetRawText()}. Keep the whole number that the export has written, such as 0.");

    private static ByteString StateOf(JsonElement state)
    {
        ReadOnlySpan<byte> json = JsonMarshal.GetRawUtf8Value(state);
        json = json.Length <= EntityRequests.MaxValueBytes ? json : JsonEscapes.Compact(ByteString.CopyFrom(json)).Span;
        return json.Length <= EntityType.MaxOutcomeBytes
            ? ByteString.CopyFrom(OnOneLine(json))
            : throw new FormatException($"The state has {json.Length} bytes, and the limit is {EntityRequests.MaxValueBytes}.");
    }

    /// <summary>JSON has these bytes only as white space, to which the stored form gives a meaning.</summary>
    private static ReadOnlySpan<byte> OnOneLine(ReadOnlySpan<byte> json)
    {
        if (!json.ContainsAny("\t\r\n"u8))
        {
            return json;
        }

        var line = new ArrayBufferWriter<byte>(json.Length + 1);
        foreach (Range piece in json.SplitAny("\t\r\n"u8))
        {
            line.Write(json[piece]);
        }

        return line.WrittenSpan;
    }
}
