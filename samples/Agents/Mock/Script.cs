using System.Text.Json.Nodes;

namespace ActorPhysics.Samples.Agents.Mock;

/// <summary>What the mock does with a request. Words such as <c>/hold</c> in the user's last message decide it.</summary>
public sealed class Script
{
    private const int LongReplyRepeats = 100;
    private const int LoopRounds = 100;
    private const int EchoedCharacters = 60;

    private readonly string[] _commands;
    private readonly int _round;

    internal Script(JsonObject request)
    {
        JsonNode[] messages = [.. request["messages"]!.AsArray().OfType<JsonNode>().Where(message => RoleOf(message) != "system")];
        int last = Array.FindLastIndex(messages, message => RoleOf(message) == "user");
        _round = messages.Skip(last).Count(message => RoleOf(message) == "assistant");
        Texts = [.. messages.Select(TextOf)];
        Images = [.. messages.SelectMany(PartsOf).Select(part => (string?)part["image_url"]?["url"]).OfType<string>()];
        Prompt = Texts[last];
        int toolCalls = messages.Sum(message => message["tool_calls"]?.AsArray().Count ?? 0);
        LacksToolResult = toolCalls != messages.Count(message => RoleOf(message) == "tool");

        string[] words = Prompt.Split(' ');
        _commands = [.. words.Where(word => word.StartsWith('/')).Select(word => word[1..])];
        Tenant = words.FirstOrDefault(word => word.StartsWith('@'));
        string subject = string.Join(' ', words.Where(word => !word.StartsWith('/')));
        Opening = _round == 0 ? $"You wrote \"{string.Concat(subject.EnumerateRunes().Take(EchoedCharacters))}\"." : "I have the results.";
    }

    public string[] Texts { get; }

    public string[] Images { get; }

    public string Prompt { get; }

    /// <summary>The prompt's first word that begins with an at sign.</summary>
    public string? Tenant { get; }

    /// <summary>The part of the reply that a held call sends before it waits.</summary>
    public string Opening { get; }

    public string Rest => Has("long") ? string.Concat(Enumerable.Repeat(" There is more to say.", LongReplyRepeats)) : " That is all.";

    internal bool LacksToolResult { get; }

    internal string[] ToolCalls =>
        _round < (Has("loop") ? LoopRounds : 1) ? [.. _commands.Where(command => command is "search" or "publish" or "unknown")] : [];

    internal bool Has(string command) => _commands.Contains(command, StringComparer.Ordinal);

    private static string? RoleOf(JsonNode message) => (string?)message["role"];

    private static IEnumerable<JsonNode> PartsOf(JsonNode message) => (message["content"] as JsonArray)?.OfType<JsonNode>() ?? [];

    private static string TextOf(JsonNode message) =>
        message["content"] is JsonValue text ? text.ToString() : string.Concat(PartsOf(message).Select(part => (string?)part["text"]));
}
