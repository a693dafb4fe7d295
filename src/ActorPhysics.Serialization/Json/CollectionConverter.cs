using System.Collections;
using System.Collections.ObjectModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using ActorPhysics.Serialization.Stored;

namespace ActorPhysics.Serialization.Json;

/// <summary>
/// Writes a collection as the serializer does wherever that loses nothing. A map whose keys cannot be property names is an array of
/// <c>[key, value]</c>. A collection that is shared, or has another comparer than the trailer implies, is wrapped in
/// <c>{"$comparer": name or null, "$id": number or 0, "$values": collection}</c>.
/// </summary>
internal sealed class CollectionConverter<TCollection, TKey>(CollectionKind kind, JsonSerializerOptions plain) : JsonConverter<TCollection>
{
    private const string ComparerName = StoredCollection.ComparerName;

    private JsonConverter<TKey> KeyNames => field ??= (JsonConverter<TKey>)plain.GetConverter(typeof(TKey));

    /// <summary>Under Native AOT <typeparamref name="TCollection"/> is <see cref="IEnumerable"/>.</summary>
    public override bool CanConvert(Type typeToConvert) => typeToConvert == kind.Type;

    public override void Write(Utf8JsonWriter writer, TCollection value, JsonSerializerOptions options)
    {
        if (kind.EntriesOf(value!) is not { } entries)
        {
            writer.WriteNullValue();
            return;
        }

        DocumentContext context = DocumentContext.Current;
        object? comparer = kind.ComparerOf(value!);
        string? name = Equals(comparer, context.ImpliedComparer(kind)) ? null : Comparers.NameOf(comparer);
        int id = context.Fingerprint?.IdOf(CollectionKind.Unwrap(value!)) ?? 0;
        if (name is null && id == 0)
        {
            WriteEntries(writer, entries, options);
            return;
        }

        writer.WriteStartObject();
        writer.WriteString(ComparerName, name);
        writer.WriteNumber("$id", id);
        writer.WritePropertyName("$values");
        WriteEntries(writer, entries, options);
        writer.WriteEndObject();
    }

    public override TCollection? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        if (reader.TokenType == JsonTokenType.Null)
        {
            return default;
        }

        if (typeof(TCollection) == typeof(ReadOnlyCollection<TKey>))
        {
            // The list behind the view may be shared.
            return (TCollection)(object)JsonSerializer.Deserialize<List<TKey>>(ref reader, options)!.AsReadOnly();
        }

        DocumentContext context = DocumentContext.Current;
        bool isWrapped = context.Trailer.Form != JsonForm.Plain && StoredCollection.IsWrapper(reader);
        (string? name, int id) = (null, 0);
        if (isWrapped)
        {
            reader.MoveToValueOf(ComparerName);
            name = reader.GetString();
            reader.MoveToValueOf("$id");
            id = reader.GetInt32();
            reader.MoveToValueOf("$values");
        }

        context.Nesting += kind.HasComparer ? 1 : 0;
        List<(object? Key, object? Value)> entries = ReadEntries(ref reader, options, context);
        context.Nesting -= kind.HasComparer ? 1 : 0;
        if (isWrapped)
        {
            reader.MoveTo(JsonTokenType.EndObject);
        }

        object built = kind.Build(entries, kind.HasComparer ? context.ChooseComparer(kind, name, entries.ConvertAll(entry => (TKey)entry.Key!)) : null);
        context.Identify(built, id);
        return (TCollection)context.Original(built);
    }

    private bool IsName(object? key) => key is not (null or ComparerName) && plain.DictionaryKeyPolicy is null
        && ScalarConverters.IsSimple(typeof(TKey)) && !ScalarConverters.NeedsExtension(key);

    private void WriteEntries(Utf8JsonWriter writer, IEnumerable<(object? Key, object? Value)> entries, JsonSerializerOptions options)
    {
        JsonTypeInfo keys = options.GetTypeInfo(typeof(TKey));
        JsonTypeInfo? values = kind.ValueType is null ? null : options.GetTypeInfo(kind.ValueType);
        if (values is not null && kind.Type.IsAssignableTo(typeof(IEnumerable)) && entries.All(entry => IsName(entry.Key)))
        {
            writer.WriteStartObject();
            foreach ((object? key, object? value) in entries)
            {
                KeyNames.WriteAsPropertyName(writer, (TKey)key!, plain);
                JsonSerializer.Serialize(writer, value, values);
            }

            writer.WriteEndObject();
            return;
        }

        writer.WriteStartArray();
        foreach ((object? key, object? value) in entries)
        {
            if (values is null)
            {
                JsonSerializer.Serialize(writer, key, keys);
                continue;
            }

            writer.WriteStartArray();
            JsonSerializer.Serialize(writer, key, keys);
            JsonSerializer.Serialize(writer, value, values);
            writer.WriteEndArray();
        }

        writer.WriteEndArray();
    }

    private List<(object? Key, object? Value)> ReadEntries(ref Utf8JsonReader reader, JsonSerializerOptions options, DocumentContext context)
    {
        JsonTypeInfo keys = options.GetTypeInfo(typeof(TKey));
        JsonTypeInfo? values = kind.ValueType is null ? null : options.GetTypeInfo(kind.ValueType);
        bool hasNames = values is not null && reader.TokenType == JsonTokenType.StartObject;
        bool hasPairs = values is not null && !hasNames;
        reader.Require(hasNames ? JsonTokenType.StartObject : JsonTokenType.StartArray);
        List<(object? Key, object? Value)> entries = [];
        while (reader.Read() && reader.TokenType is not (JsonTokenType.EndArray or JsonTokenType.EndObject))
        {
            if (hasPairs)
            {
                reader.Require(JsonTokenType.StartArray);
                reader.Read();
            }

            object? key = hasNames ? KeyNames.ReadAsPropertyName(ref reader, typeof(TKey), plain) : JsonSerializer.Deserialize(ref reader, keys);
            object? value = values is not null && reader.Read() ? JsonSerializer.Deserialize(ref reader, values) : null;
            entries.Add((context.Original(key), context.Original(value)));
            if (hasPairs)
            {
                reader.MoveTo(JsonTokenType.EndArray);
            }
        }

        return entries;
    }
}

/// <summary>Writes a multi-dimensional array as <c>{"lengths": [2, 3], "items": [row by row]}</c>.</summary>
internal sealed class GridConverter<TArray, TItem> : JsonConverter<TArray>
{
    public override void Write(Utf8JsonWriter writer, TArray value, JsonSerializerOptions options)
    {
        var grid = (Array)(object)value!;
        writer.WriteStartObject();
        writer.WritePropertyName("lengths");
        JsonSerializer.Serialize(writer, Enumerable.Range(0, grid.Rank).Select(grid.GetLength), options);
        writer.WritePropertyName("items");
        JsonSerializer.Serialize(writer, grid.Cast<TItem>(), options);
        writer.WriteEndObject();
    }

    public override TArray Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        reader.Require(JsonTokenType.StartObject);
        reader.MoveToValueOf("lengths");
        int[] lengths = JsonSerializer.Deserialize<int[]>(ref reader, options) ?? [];
        reader.MoveToValueOf("items");
        List<TItem> items = JsonSerializer.Deserialize<List<TItem>>(ref reader, options) ?? [];
        reader.MoveTo(JsonTokenType.EndObject);
        if (lengths.Any(length => length > Array.MaxLength) || lengths.Aggregate(1, (product, length) => checked(product * length)) != items.Count)
        {
            throw new JsonException("The lengths of an array do not match its items.");
        }

        var grid = Array.CreateInstanceFromArrayType(typeof(TArray), lengths);
        int[] at = new int[lengths.Length];
        foreach (TItem item in items)
        {
            grid.SetValue(item, at);
            for (int dimension = at.Length - 1; dimension >= 0 && ++at[dimension] == lengths[dimension]; dimension--)
            {
                at[dimension] = 0;
            }
        }

        return (TArray)(object)grid;
    }
}

internal static class ReaderSteps
{
    public static void Require(this ref Utf8JsonReader reader, JsonTokenType token)
    {
        if (reader.TokenType != token)
        {
            throw new JsonException($"Expected {token}, found {reader.TokenType}.");
        }
    }

    public static void MoveTo(this ref Utf8JsonReader reader, JsonTokenType token)
    {
        reader.Read();
        reader.Require(token);
    }

    public static void MoveToValueOf(this ref Utf8JsonReader reader, string property)
    {
        reader.MoveTo(JsonTokenType.PropertyName);
        if (!reader.ValueTextEquals(property) || !reader.Read())
        {
            throw new JsonException($"Expected the property '{property}'.");
        }
    }
}
