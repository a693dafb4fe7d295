using System.Text.Json.Nodes;

namespace ActorPhysics.Serialization.Json;

/// <summary>JSON does not say whether a <see cref="JsonObject"/> finds its members in any letter case.</summary>
internal static class NodeCase
{
    public const string Loss =
        "It has a JsonObject that ignores the case of names, as the options for the web make it, and would come back "
        + "as one that does not. Store JsonNode.Parse(node.ToJsonString()), and use the exact names.";

    public static bool IsIgnoredIn(JsonNode? node, int depth = 0) =>
        depth <= PayloadOptions.Lenient.MaxDepth && node switch
        {
            JsonObject { Options.PropertyNameCaseInsensitive: true } => true,
            JsonObject members => MembersOf(members).Any(each => IsIgnoredIn(each.Value, depth + 1)),
            JsonArray items => items.Any(item => IsIgnoredIn(item, depth + 1)),
            _ => false,
        };

    /// <summary>
    /// An object that was parsed with a name twice cannot be opened, and so nobody has put a value into it.
    /// </summary>
    public static KeyValuePair<string, JsonNode?>[] MembersOf(JsonObject members)
    {
        try
        {
            return [.. members];
        }
        catch (ArgumentException)
        {
            return [];
        }
    }
}
