using System.Globalization;
using System.Text.Json;
using ActorPhysics.Entities.Formats;

namespace ActorPhysics.Entities.Server.Machine.Steps;

/// <summary>Reads a process's state and its step events without their types. A member that is missing or malformed counts as empty.</summary>
internal static class StepJson
{
    // A looser format would take a missing date from the clock.
    private const string TimeFormat = "yyyy-MM-dd'T'HH:mm:ss.FFFFFFFzzz";

    public static string StepOf(ReadOnlySpan<byte> state) => TextOf(state, "step"u8);

    /// <summary>Each as its words, such as <c>when</c>, <c>HasResult</c>, <c>then</c> and <c>Settle</c>.</summary>
    public static string[][] WaitsOf(ReadOnlySpan<byte> state) =>
        Array.ConvertAll(TextOf(state, "_stepWaits"u8).Split(", "), static wait => wait.Split(' '));

    public static bool IsWaiting(ReadOnlySpan<byte> state) => TextOf(state, "_stepWaits"u8).Length > 0;

    /// <summary>In Unix milliseconds.</summary>
    public static ulong TimeOf(ReadOnlySpan<byte> state, ReadOnlySpan<byte> member) =>
        DateTimeOffset.TryParseExact(TextOf(state, member), TimeFormat, CultureInfo.InvariantCulture, DateTimeStyles.None, out DateTimeOffset time)
            ? (ulong)Math.Max(0, time.ToUnixTimeMilliseconds())
            : 0;

    /// <summary>How many steps an event stands for.</summary>
    public static int CountSteps(ReadOnlySpan<byte> entered) => 1 + Read(entered, "via"u8, CountTexts);

    private static string TextOf(ReadOnlySpan<byte> json, ReadOnlySpan<byte> member) => Read(json, member, static value => value.GetString()) ?? "";

    private static int CountTexts(Utf8JsonReader array)
    {
        int count = 0;
        while (array.Read() && array.TokenType == JsonTokenType.String)
        {
            count++;
        }

        return count;
    }

    private static T? Read<T>(ReadOnlySpan<byte> json, ReadOnlySpan<byte> member, Func<Utf8JsonReader, T> readValue)
    {
        try
        {
            var reader = new Utf8JsonReader(json);
            return !json.IsEmpty && reader.Read() && IndexValues.TryEnter(ref reader, member) ? readValue(reader) : default;
        }
        catch (Exception fault) when (fault is JsonException or InvalidOperationException)
        {
            return default;
        }
    }
}
