using System.Buffers;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;

namespace ActorPhysics.Serialization.Stored;

/// <summary>Writes and reads the values of one type in the stored form. Thread-safe. See docs/design/stored-form.md.</summary>
internal abstract class StoredType
{
    public abstract void Write(Utf8JsonWriter writer, object? value, WriteContext context);

    /// <summary>The reader stands on the value's first token, and is left on its last one.</summary>
    public abstract object? Read(ref Utf8JsonReader reader, ReadContext context);

    public object? Read(ReadOnlySpan<byte> json, ReadContext context)
    {
        var reader = new Utf8JsonReader(json);
        reader.Read();
        object? value = Read(ref reader, context);
        return reader.Read() ? throw new JsonException("There is more than one value.") : value;
    }

    public object? Read(JsonElement json, ReadContext context) => Read(JsonMarshal.GetRawUtf8Value(json), context);

    public string TextOf(object? value, WriteContext context)
    {
        var json = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(json))
        {
            Write(writer, value, context);
        }

        return Encoding.UTF8.GetString(json.WrittenSpan);
    }
}

/// <summary>A nullable value type.</summary>
internal sealed class StoredNullable(StoredType inner) : StoredType
{
    public StoredType Inner => inner;

    public override void Write(Utf8JsonWriter writer, object? value, WriteContext context)
    {
        if (value is null)
        {
            writer.WriteNullValue();
        }
        else if (!context.IsCanonical && IsWrittenAsNull(value))
        {
            throw new JsonException("Its value is written as JSON's null, and would come back as no value. Use null, or declare it without '?'.");
        }
        else
        {
            inner.Write(writer, value, context);
        }
    }

    public override object? Read(ref Utf8JsonReader reader, ReadContext context) =>
        reader.TokenType == JsonTokenType.Null ? null : inner.Read(ref reader, context);

    /// <summary>The collection is a default <c>ImmutableArray</c>.</summary>
    private bool IsWrittenAsNull(object value) =>
        value is JsonElement { ValueKind: JsonValueKind.Null } || (inner is StoredCollection items && items.Kind.EntriesOf(value) is null);
}
