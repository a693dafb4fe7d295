using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Graphs;

/// <summary>A string, or a value type that JSON restores bit for bit.</summary>
internal sealed class ScalarGraph<T>(JsonSerializerOptions options) : Graph<T>
{
    private readonly JsonConverter<T> _converter = (JsonConverter<T>)options.GetConverter(typeof(T));

    public override bool IsImmutable => true;

    /// <summary>Ordinary equality takes 1.0 for 1.00, and a time for the same instant in another zone.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool AreSame(T one, T other) =>
        !typeof(T).IsValueType ? string.Equals(Unsafe.As<string>(one), Unsafe.As<string>(other), StringComparison.Ordinal)
        : typeof(T) == typeof(DateTimeOffset) ? ((DateTimeOffset)(object)one!).EqualsExact((DateTimeOffset)(object)other!)
        : BytesOf(ref one).SequenceEqual(BytesOf(ref other));

    public override T Copy(T kept, GraphWalk walk) => kept;

    public override bool Keep(T working, ref T kept, GraphWalk walk)
    {
        if (AreSame(working, kept))
        {
            return true;
        }

        // A local time is read back in the zone of the reader, and a decimal zero without its sign.
        walk.Spend(working is string text ? text.Length : 0);
        walk.HasFailed |= working is DateTime { Kind: DateTimeKind.Local } || (working is decimal number and 0 && decimal.IsNegative(number))
            || (working is string or char or double or float && ScalarConverters.NeedsExtension(working));
        kept = working;
        return false;
    }

    public override T Read(ref Utf8JsonReader reader, GraphWalk walk)
    {
        // These are the forms of a string with half a surrogate pair, and of a number that is not finite.
        walk.HasFailed |= reader.TokenType == JsonTokenType.StartArray
            || (reader.TokenType == JsonTokenType.String && (typeof(T) == typeof(double) || typeof(T) == typeof(float)));
        return walk.HasFailed || reader.TokenType == JsonTokenType.Null ? default! : _converter.Read(ref reader, typeof(T), options)!;
    }

    public T ReadName(ref Utf8JsonReader reader) => _converter.ReadAsPropertyName(ref reader, typeof(T), options);

    public override void Write(Utf8JsonWriter writer, T kept, GraphWalk walk)
    {
        if (kept is null)
        {
            writer.WriteNullValue();
        }
        else
        {
            _converter.Write(writer, kept, options);
        }
    }

    public void WriteName(Utf8JsonWriter writer, T key) => _converter.WriteAsPropertyName(writer, key!, options);

    private static ReadOnlySpan<byte> BytesOf(ref T value) => MemoryMarshal.CreateReadOnlySpan(ref Unsafe.As<T, byte>(ref value), Unsafe.SizeOf<T>());
}
