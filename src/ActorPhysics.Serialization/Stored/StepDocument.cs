using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Stored;

/// <summary>A stored object as one migration step sees it: with members that had their default, and without wrappers of collections.</summary>
internal sealed class StepDocument
{
    private const string Values = "$values";

    private readonly List<(string Name, JsonNode? Value)> _defaults = [];
    private readonly Dictionary<JsonNode, JsonObject> _wrappers = new(ReferenceEqualityComparer.Instance);

    // For a collection that the step replaces by a new one.
    private readonly Dictionary<(string Path, JsonValueKind Kind), JsonObject> _wrappersByPlace = [];
    private readonly Dictionary<int, JsonNode> _shared = [];
    private readonly bool _hasMetadata;

    public StepDocument(JsonElement stored)
    {
        foreach (JsonProperty member in stored.EnumerateObject().Where(each => each.Name != MigrationSteps.VersionName))
        {
            JsonNode? value = JsonNode.Parse(JsonMarshal.GetRawUtf8Value(member.Value));
            if (!member.Name.StartsWith(DefaultsWalk.Prefix))
            {
                Json.Add(member.Name, value);
            }
            else if (Json.TryAdd(member.Name[1..], value))
            {
                _defaults.Add((member.Name[1..], value));
            }
        }

        // A walk makes nodes of all that the step does not touch, which takes longer than the rest of the migration.
        _hasMetadata = MayHaveMetadata(stored);
        if (_hasMetadata)
        {
            Unwrap(Json);
        }
    }

    public JsonObject Json { get; } = [];

    /// <exception cref="InvalidOperationException">The step has changed only one occurrence of a shared object.</exception>
    public JsonElement ToStored()
    {
        if (_hasMetadata)
        {
            Wrap(Json);
        }

        foreach ((string name, JsonNode? value) in _defaults)
        {
            if (Json[name] == value && Json.Remove(name))
            {
                Json[DefaultsWalk.Prefix + name] = value;
            }
        }

        return JsonSerializer.SerializeToElement(Json, PayloadOptions.ForEntities.Lenient);
    }

    /// <summary>Whether it may have wrappers of collections, or shared objects. Their marks may be escaped in JSON that was typed.</summary>
    private static bool MayHaveMetadata(JsonElement stored)
    {
        ReadOnlySpan<byte> json = JsonMarshal.GetRawUtf8Value(stored);
        return json.IndexOf("\"$comparer\""u8) >= 0 || json.IndexOf("\"#\""u8) >= 0 || json.IndexOf("\"\\u002"u8) >= 0;
    }

    private static JsonNode[] ChildrenOf(JsonNode node) =>
        [.. ((node as JsonObject)?.Select(each => each.Value) ?? node as JsonArray ?? []).OfType<JsonNode>().Where(each => each is not JsonValue)];

    private void Unwrap(JsonNode node)
    {
        if (node is JsonObject wrapper && wrapper.ContainsKey("$comparer") && wrapper[Values] is { } collection)
        {
            wrapper.Remove(Values);
            wrapper.ReplaceWith(collection);
            _wrappers[collection] = wrapper;
            _wrappersByPlace[(collection.GetPath(), collection.GetValueKind())] = wrapper;
            node = collection;
        }

        Array.ForEach(ChildrenOf(node), Unwrap);
    }

    private void Wrap(JsonNode node)
    {
        Array.ForEach(ChildrenOf(node), Wrap);
        JsonObject? former = _wrappers.Count == 0
            ? null
            : _wrappers.GetValueOrDefault(node) ?? _wrappersByPlace.GetValueOrDefault((node.GetPath(), node.GetValueKind()));
        RequireSameAsOtherOccurrences(node, former?["$id"] ?? (node as JsonObject)?[StoredObject.IdName]);
        if (former?.DeepClone() is { } wrapper)
        {
            node.ReplaceWith(wrapper);
            wrapper[Values] = node;
        }
    }

    private void RequireSameAsOtherOccurrences(JsonNode node, JsonNode? id)
    {
        if (id is JsonValue value && value.TryGetValue(out int number) && number != 0
            && !_shared.TryAdd(number, node) && !JsonNode.DeepEquals(_shared[number], node))
        {
            throw new InvalidOperationException(
                $"{_shared[number].GetPath()} and {node.GetPath()} are one object. Change both alike, or remove the member '#' from one.");
        }
    }
}
