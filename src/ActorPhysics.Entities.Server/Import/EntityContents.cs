using System.Buffers;
using System.IO.Hashing;
using System.Text.Encodings.Web;
using System.Text.Json;
using ActorPhysics.Entities.Collections;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Import;

/// <summary>
/// What a line from a backup has beside its state. An item is its stored text in a string, whose white space and
/// numbers no tool for JSON changes.
/// </summary>
/// <param name="Timers">Those that handlers have set; null to keep the present ones.</param>
/// <param name="Work">The pending work, dead letters and receipts, which nobody can edit.</param>
internal sealed record EntityContents(CollectionEdits[] Collections, TimerRow[]? Timers, OwnedWork Work)
{
    public const string WorkMember = "work";

    private const string CollectionsMember = "collections";
    private const string TimersMember = "timers";
    private const int ShownNameLength = 80;

    public static string[] Members => [CollectionsMember, TimersMember, WorkMember];

    public static EntityContents None => new([], [], new OwnedWork());

    public long Bytes =>
        Collections.SelectMany(static each => each.Items).Concat<IMessage>(Timers ?? []).Concat(Work.Rows)
        .Sum(static row => (long)row.CalculateSize());

    /// <summary>The members, each after a comma.</summary>
    public string Write(EntityRow row, ulong asOf) => WriteMembers(json =>
    {
        if (row.Version != 0)
        {
            json.WriteStartObject(CollectionsMember);
            Array.ForEach(Collections, collection => Write(json, collection));
            json.WriteEndObject();
            json.WriteStartObject(TimersMember);
            foreach (TimerRow timer in Timers ?? [])
            {
                json.WriteBase64String(timer.Name, new TimerRow(timer) { Name = "" }.ToByteArray());
            }

            json.WriteEndObject();
        }

        byte[] work = Work.ToByteArray();
        json.WriteBase64String(WorkMember, [.. SealOf(row.Key, asOf, work), .. work]);
    });

    /// <exception cref="FormatException">A member is not as an export writes it.</exception>
    public static EntityContents Read(JsonElement line, ByteString key, ulong asOf, bool isDeleted)
    {
        OwnedWork work = ReadWork(line.GetProperty(WorkMember), key, asOf) ?? throw new FormatException(
            $"Its '{WorkMember}' is not as it was exported for this type, id and 'asOf'. To set only the state, "
            + $"filter the file with {EntityLine.StatesOnly}");
        if (isDeleted)
        {
            return None with { Work = work };
        }

        return new EntityContents(
            line.TryGetProperty(CollectionsMember, out JsonElement collections)
                ? ReadEach(collections, CollectionsMember, ReadCollection)
                : throw new FormatException(
                    $"It lacks '{CollectionsMember}', which a put-back replaces with the state."),
            line.TryGetProperty(TimersMember, out JsonElement timers) ? ReadEach(timers, TimersMember, ReadTimer)
                : null,
            work);
    }

    /// <summary>The ids in the work are those of one entity, and fit only the receipts of one instant.</summary>
    private static byte[] SealOf(ByteString key, ulong asOf, ReadOnlySpan<byte> work) =>
        XxHash64.Hash(work, (long)XxHash64.HashToUInt64(key.Span, (long)asOf));

    private static OwnedWork? ReadWork(JsonElement text, ByteString key, ulong asOf) =>
        text.ValueKind == JsonValueKind.String && text.TryGetBytesFromBase64(out byte[]? bytes)
            && bytes.Length >= sizeof(ulong)
        && bytes.AsSpan().StartsWith(SealOf(key, asOf, bytes.AsSpan(sizeof(ulong))))
            ? EntityRequests.Parse(OwnedWork.Parser, bytes.AsSpan(sizeof(ulong)))
            : null;

    private static string WriteMembers(Action<Utf8JsonWriter> write)
    {
        var text = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(text, new JsonWriterOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }))
        {
            json.WriteStartObject();
            write(json);
            json.WriteEndObject();
        }

        return "," + TerminalText.Escape(JsonEscapes.Compact(ByteString.CopyFrom(text.WrittenSpan[1..^1])).ToStringUtf8());
    }

    private static void Write(Utf8JsonWriter json, CollectionEdits collection)
    {
        if (collection.IsList)
        {
            json.WriteStartArray(collection.Name);
            foreach (Item item in collection.Items)
            {
                json.WriteStringValue(item.Value.Span);
            }

            json.WriteEndArray();
            return;
        }

        json.WriteStartObject(collection.Name);
        foreach (Item item in collection.Items)
        {
            json.WriteString(item.Key.Span, item.Value.Span);
        }

        json.WriteEndObject();
    }

    private static T[] ReadEach<T>(JsonElement members, string name, Func<JsonProperty, T> read)
    {
        string place = "";
        try
        {
            List<T> all = [];
            foreach (JsonProperty member in members.EnumerateObject())
            {
                place = $", at '{string.Concat(member.Name.EnumerateRunes().Take(ShownNameLength))}'";
                all.Add(read(member));
            }

            return [.. all];
        }
        catch (Exception fault) when (fault is InvalidOperationException or JsonException or FormatException or InvalidProtocolBufferException)
        {
            throw new FormatException($"Its '{name}' are not as an export writes them{place}. {fault.Message}", fault);
        }
    }

    private static CollectionEdits ReadCollection(JsonProperty member)
    {
        bool isList = member.Value.ValueKind == JsonValueKind.Array;
        IEnumerable<Item> items = isList
            ? member.Value.EnumerateArray().Select((value, index) => ItemOf(ItemKeys.Of(index), value))
            : member.Value.EnumerateObject().Select(item => ItemOf(ByteString.CopyFromUtf8(Names.Require(item.Name, "item's key")), item.Value));
        return new CollectionEdits { Name = Names.Require(member.Name, "collection's name"), IsList = isList, Items = { items } };
    }

    private static Item ItemOf(ByteString key, JsonElement value)
    {
        ByteString stored = ByteString.CopyFromUtf8(value.GetString() ?? "");
        JsonDocument.Parse(stored.Memory, GivenState.JsonOptions with { AllowDuplicateProperties = true }).Dispose();
        return stored.Length <= EntityType.MaxOutcomeBytes
            ? new Item { Key = key, Value = stored }
            : throw new FormatException($"An item has more than {EntityType.MaxOutcomeBytes} bytes.");
    }

    private static TimerRow ReadTimer(JsonProperty member)
    {
        TimerRow timer = TimerRow.Parser.WithDiscardUnknownFields(discardUnknownFields: true).ParseFrom(member.Value.GetBytesFromBase64());
        timer.Name = member.Name;
        return EntityRequests.IsValidInPutBack(timer) ? timer : throw new FormatException("It is incomplete, or its name is too long.");
    }
}
