using System.Globalization;
using System.Text.Json;
using Google.Protobuf;

namespace ActorPhysics.Entities.Types;

/// <summary>Tells the time stamps in a request from the values that name a period, by how they follow the clock.</summary>
internal static class TimeStamps
{
    /// <summary>A time stamp changes in each of two such steps, and a period in at most one.</summary>
    public static readonly TimeSpan Step = TimeSpan.FromSeconds(1);

    /// <summary>Whether two bodies differ only in time stamps, and in values that differ in every run.</summary>
    /// <param name="again">Of a second run at today's time.</param>
    /// <param name="next">Of a run one step later.</param>
    /// <param name="last">Of a run two steps later.</param>
    public static bool AreAllThatDiffers(ByteString former, ByteString today, ByteString again, ByteString next, ByteString last)
    {
        Dictionary<string, string>[] runs = Array.ConvertAll([former, today, again, next, last], WordsIn);
        return runs[0].Keys.Union(runs[1].Keys, StringComparer.Ordinal)
            .Select(path => Array.ConvertAll(runs, run => run.GetValueOrDefault(path)))
            .All(words => words[0] == words[1] || words[1] != words[2] || (words[2] != words[3] && words[3] != words[4] && IsTime(words[1])));
    }

    /// <summary>Any other word may join a period and a time stamp.</summary>
    private static bool IsTime(string? word) => word?.Trim('.', ',', ';', '(', ')') is { } text
        && (double.TryParse(text, CultureInfo.InvariantCulture, out _) || TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out _)
            || DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, out _));

    /// <summary>The words of a body's values by their paths. A body that is no JSON is one word.</summary>
    private static Dictionary<string, string> WordsIn(ByteString body)
    {
        Dictionary<string, string> words = new(StringComparer.Ordinal);
        try
        {
            using JsonDocument json = JsonDocument.Parse(body.Memory);
            AddWords(json.RootElement, path: "", words);
        }
        catch (Exception fault) when (fault is JsonException or InvalidOperationException)
        {
            words[""] = body.ToBase64();
        }

        return words;
    }

    private static JsonElement? NestedJsonIn(JsonElement value)
    {
        try
        {
            return value.ToString() is ['{' or '[', ..] text ? JsonElement.Parse(text) : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static void AddWords(JsonElement element, string path, Dictionary<string, string> words)
    {
        if (element.ValueKind == JsonValueKind.Object)
        {
            foreach (JsonProperty member in element.EnumerateObject())
            {
                AddWords(member.Value, $"{path}\0{member.Name}", words);
            }
        }
        else if (element.ValueKind == JsonValueKind.Array)
        {
            foreach ((int place, JsonElement item) in element.EnumerateArray().Index())
            {
                AddWords(item, $"{path}\0{place}", words);
            }
        }
        else if (NestedJsonIn(element) is { } nested)
        {
            AddWords(nested, path, words);
        }
        else
        {
            foreach ((int place, string word) in element.ToString().Split(' ', '\n').Index())
            {
                words[$"{path}\0{place}"] = word;
            }
        }
    }
}
