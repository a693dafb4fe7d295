using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using ActorPhysics.Entities.Collections;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Import;

/// <summary>
/// The maps, lists and timers in a line of an export. An item is its stored text in a string, whose white space and numbers no tool for JSON changes.
/// </summary>
internal static class EntityContents
{
    public const string Awaited = "awaited";
    public const string Sent = "sent";

    private const string Collections = "collections";
    private const string Timers = "timers";

    // A process's delay a second time, because it belongs to the state, and must keep its cause in a line whose timers were removed.
    private const string Delay = "delay";

    private const int ShownNameLength = 80;

    public static string[] Members => [Collections, Timers, Awaited, Sent, Delay];

    /// <summary>The members, each after a comma.</summary>
    public static string Write(PutBack contents) => WriteMembers(json =>
    {
        json.WriteStartObject(Collections);
        foreach (CollectionEdits collection in contents.Collections)
        {
            Write(json, collection);
        }

        json.WriteEndObject();
        Write(json, Timers, contents.Timers.Select(Named));
        if (contents.Timers.FirstOrDefault(timer => timer.Name == StepRunner.DelayTimer) is { } delay)
        {
            Write(json, Delay, [Named(delay)]);
        }

        WriteWork(json, contents);
    });

    /// <summary>Only what is awaited and sent, of which there must be some.</summary>
    public static string WriteWork(PutBack contents) => WriteMembers(json => WriteWork(json, contents));

    /// <summary>Null if the line has none of the members.</summary>
    /// <exception cref="FormatException">One is not as an export writes it.</exception>
    public static PutBack? Read(JsonElement line)
    {
        var contents = new PutBack
        {
            ReplacesCollections = line.TryGetProperty(Collections, out JsonElement collections),
            ReplacesTimers = line.TryGetProperty(Timers, out JsonElement timers),
        };
        contents.Collections.Add(contents.ReplacesCollections ? ReadEach(collections, Collections, ReadCollection) : []);
        contents.Timers.Add(contents.ReplacesTimers ? ReadEach(timers, Timers, ReadTimer) : []);
        contents.Timers.Add(!contents.ReplacesTimers && line.TryGetProperty(Delay, out JsonElement delay) ? ReadEach(delay, Delay, ReadTimer) : []);
        contents.Awaited.Add(line.TryGetProperty(Awaited, out JsonElement awaited) ? ReadEach(awaited, Awaited, ReadAwaited) : []);
        contents.Sent.Add(line.TryGetProperty(Sent, out JsonElement sent) ? ReadEach(sent, Sent, ReadSent) : []);
        return Array.Exists(Members, member => line.TryGetProperty(member, out _)) ? contents : null;
    }

    private static void WriteWork(Utf8JsonWriter json, PutBack contents)
    {
        Write(json, Awaited, contents.Awaited);
        Write(json, Sent, contents.Sent);
    }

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

    private static (string Name, IMessage Row) Named(TimerRow timer) => (timer.Name, new TimerRow(timer) { Name = "" });

    private static void Write(Utf8JsonWriter json, string member, IEnumerable<(string Name, IMessage Row)> rows)
    {
        json.WriteStartObject(member);
        foreach ((string name, IMessage row) in rows)
        {
            json.WriteBase64String(name, row.ToByteArray());
        }

        json.WriteEndObject();
    }

    private static void Write(Utf8JsonWriter json, string member, IList<AwaitedWork> all)
    {
        if (all.Count > 0)
        {
            Write(json, member, all.Select((work, place) => ($"{place:000} {work.Send.Message.Name}", (IMessage)work)));
        }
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

    private static AwaitedWork ReadAwaited(JsonProperty member)
    {
        AwaitedWork work = AwaitedWork.Parser.WithDiscardUnknownFields(discardUnknownFields: true).ParseFrom(member.Value.GetBytesFromBase64());
        return EntityRequests.IsValidInPutBack(work) ? work : throw new FormatException("It is incomplete.");
    }

    private static AwaitedWork ReadSent(JsonProperty member) =>
        ReadAwaited(member) is var work && EntityRequests.IsValidAsSent(work) ? work : throw new FormatException("It is no message.");

    private static TimerRow ReadTimer(JsonProperty member)
    {
        TimerRow timer = TimerRow.Parser.WithDiscardUnknownFields(discardUnknownFields: true).ParseFrom(member.Value.GetBytesFromBase64());
        timer.Name = member.Name;
        return EntityRequests.IsValidInPutBack(timer) ? timer : throw new FormatException("It is incomplete, or its name is too long.");
    }
}
