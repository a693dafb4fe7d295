using System.Globalization;
using System.Text.Json;

namespace ActorPhysics.Entities.Machine;

/// <summary>Reads a process's state and its step events without their types. A member that is missing or malformed counts as empty.</summary>
internal static class StepJson
{
    // A looser format would take a missing date from the clock.
    private const string TimeFormat = "yyyy-MM-dd'T'HH:mm:ss.FFFFFFFzzz";

    /// <param name="json">A state or an event.</param>
    public static string StepOf(ReadOnlySpan<byte> json) => TextOf(json, "step"u8);

    /// <summary>Each as its words, such as <c>when</c>, <c>HasResult</c>, <c>then</c> and <c>Settle</c>.</summary>
    public static string[][] WaitsOf(ReadOnlySpan<byte> state) =>
        Array.ConvertAll(TextOf(state, "_stepWaits"u8).Split(", "), static wait => wait.Split(' '));

    /// <summary>Whether another wait leads to the step of the delay.</summary>
    public static bool DelayHasRival(ReadOnlySpan<byte> state)
    {
        string[][] waits = WaitsOf(state);
        return Array.Find(waits, static wait => wait is ["after", ..]) is [.., var step] && waits.Count(wait => wait[^1] == step) > 1;
    }

    /// <summary>In Unix milliseconds.</summary>
    public static ulong TimeOf(ReadOnlySpan<byte> state, ReadOnlySpan<byte> member) =>
        DateTimeOffset.TryParseExact(TextOf(state, member), TimeFormat, CultureInfo.InvariantCulture, DateTimeStyles.None, out DateTimeOffset time)
            ? (ulong)Math.Max(0, time.ToUnixTimeMilliseconds())
            : 0;

    /// <summary>The state's step count; null if it is not that of a process.</summary>
    public static long? CountOf(ReadOnlySpan<byte> state) =>
        Read<long?>(state, "stepCount"u8, static value => value.TryGetInt64(out long count) ? count : null);

    /// <summary>The steps that an event stands for, in their order.</summary>
    public static string[] StepsOf(ReadOnlySpan<byte> entered) => [.. Read(entered, "via"u8, ReadTexts) ?? [], StepOf(entered)];

    private static string TextOf(ReadOnlySpan<byte> json, ReadOnlySpan<byte> member) => Read(json, member, static value => value.GetString()) ?? "";

    private static List<string> ReadTexts(Utf8JsonReader array)
    {
        List<string> texts = [];
        while (array.Read() && array.TokenType == JsonTokenType.String)
        {
            texts.Add(array.GetString()!);
        }

        return texts;
    }

    private static T? Read<T>(ReadOnlySpan<byte> json, ReadOnlySpan<byte> member, Func<Utf8JsonReader, T> readValue)
    {
        try
        {
            var reader = new Utf8JsonReader(json);
            return !json.IsEmpty && reader.Read() && IndexRows.TryEnter(ref reader, member) ? readValue(reader) : default;
        }
        catch (Exception fault) when (fault is JsonException or InvalidOperationException)
        {
            return default;
        }
    }
}
