using System.Collections;
using System.Globalization;
using System.Net;
using System.Numerics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace ActorPhysics.Serialization.Json;

/// <summary>Converters for single values that the serializer loses or rejects.</summary>
public static class ScalarConverters
{
    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

    private static readonly HashSet<Type> Simple =
    [
        typeof(bool), typeof(char), typeof(string), typeof(byte), typeof(sbyte), typeof(short), typeof(ushort), typeof(int), typeof(uint),
        typeof(long), typeof(ulong), typeof(Int128), typeof(UInt128), typeof(Half), typeof(float), typeof(double), typeof(decimal),
        typeof(Guid), typeof(DateTime), typeof(DateTimeOffset), typeof(DateOnly), typeof(TimeOnly), typeof(TimeSpan),
    ];

    private static readonly Dictionary<Type, JsonConverter> ByType = new JsonConverter[]
    {
        new BoxConverter(),
        new TextConverter<string>(text => text, text => text),
        new TextConverter<char>(char.ToString, char.Parse),
        new TextConverter<Rune>(rune => rune.ToString(), text => Rune.GetRuneAt(text, 0)),
        new TextConverter<StringBuilder>(text => text.ToString(), text => new StringBuilder(text)),
        new TextConverter<BigInteger>(number => number.ToString(Invariant), text => BigInteger.Parse(text, Invariant)),
        new TextConverter<Complex>(number => string.Create(Invariant, $"{number.Real} {number.Imaginary}"), ParseComplex),
        new TextConverter<IPAddress>(address => address.ToString(), IPAddress.Parse),
        new TextConverter<IPEndPoint>(address => address.ToString(), IPEndPoint.Parse),
        new TextConverter<BitArray>(bits => string.Concat(bits.Cast<bool>().Select(bit => bit ? '1' : '0')), text => new BitArray(text.Select(bit => bit == '1').ToArray())),
    }.ToDictionary(converter => converter.Type!);

    private interface IText
    {
        string Format(object value);
    }

    internal static JsonConverter? For(Type type) => ByType.GetValueOrDefault(type);

    /// <summary>Whether the serializer round-trips the type, except for values that <see cref="NeedsExtension"/> finds.</summary>
    internal static bool IsSimple(Type type) => type.IsEnum || Simple.Contains(type);

    public static bool NeedsExtension(object value) => value switch
    {
        string text => HasLoneSurrogate(text),
        char unit => char.IsSurrogate(unit),
        double number => !double.IsFinite(number),
        float number => !float.IsFinite(number),
        Half number => !Half.IsFinite(number),
        _ => false,
    };

    /// <summary>The format "D" of an enum would use the minus sign of the current culture, whatever culture it is given.</summary>
    public static string NumberOf(Enum value) => Convert.ToDecimal(value, Invariant).ToString(Invariant);

    internal static string TextOf(Type type, object value) => ((IText)ByType[type]).Format(value);

    private static bool HasLoneSurrogate(ReadOnlySpan<char> text)
    {
        while (text.IndexOfAnyInRange('\ud800', '\udfff') is var at and >= 0)
        {
            if (at + 1 == text.Length || !char.IsSurrogatePair(text[at], text[at + 1]))
            {
                return true;
            }

            text = text[(at + 2)..];
        }

        return false;
    }

    private static Complex ParseComplex(string text) => text.Split(' ') is [var real, var imaginary]
        ? new Complex(double.Parse(real, Invariant), double.Parse(imaginary, Invariant))
        : throw new JsonException("A complex number has two parts.");

    /// <summary>Writes a string, or an array of UTF-16 code units if UTF-8 cannot hold it.</summary>
    private sealed class TextConverter<T>(Func<T, string> format, Func<string, T> parse) : JsonConverter<T>, IText
    {
        public string Format(object value) => format((T)value);

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options)
        {
            string text = format(value);
            if (HasLoneSurrogate(text))
            {
                JsonSerializer.Serialize(writer, text.Select(unit => (ushort)unit), options);
            }
            else
            {
                writer.WriteStringValue(text);
            }
        }

        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => parse(reader.TokenType == JsonTokenType.StartArray
            ? string.Concat(JsonSerializer.Deserialize<ushort[]>(ref reader, options)!.Select(unit => (char)unit))
            : reader.GetString() ?? throw new JsonException($"A {typeof(T).Name} cannot be null."));
    }

    /// <summary>Writes a simple value in a member of type <see cref="object"/> as <c>{"$Int32": 5}</c>. Anything else is read as a <see cref="JsonElement"/>.</summary>
    private sealed class BoxConverter : JsonConverter<object>
    {
        private readonly Dictionary<string, Type> _tagged = Simple.Append(typeof(byte[])).Append(typeof(BigInteger)).ToDictionary(type => "$" + type.Name);

        public override void Write(Utf8JsonWriter writer, object value, JsonSerializerOptions options)
        {
            Type type = value.GetType();
            JsonSerializerOptions? plain = DocumentContext.Current.Fingerprint?.PlainOptionsFor(value);
            if (plain is not null || (type != typeof(object) && !_tagged.ContainsValue(type)))
            {
                JsonSerializer.Serialize(writer, value, type, plain ?? options);
                return;
            }

            writer.WriteStartObject();
            writer.WritePropertyName("$" + type.Name);
            JsonSerializer.Serialize(writer, type == typeof(object) ? null : value, type, options);
            writer.WriteEndObject();
        }

        public override object? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            var element = JsonElement.ParseValue(ref reader);
            if (element.ValueKind != JsonValueKind.Object || element.GetPropertyCount() != 1)
            {
                return element;
            }

            JsonProperty only = element.EnumerateObject().First();
            return only.Name == "$Object" ? new object() : _tagged.TryGetValue(only.Name, out Type? type) ? only.Value.Deserialize(type, options) : element;
        }
    }
}
