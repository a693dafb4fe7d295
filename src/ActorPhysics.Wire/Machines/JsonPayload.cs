using System.Text.Json;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Snapshots;

namespace ActorPhysics.Wire.Machines;

/// <summary>
/// How JSON is used for payloads and captured states. Two rules go beyond the serializer's own: nesting is bounded, and a type may hold no
/// collection whose order is that of hashes. Such an order differs from process to process and from a restored replica to one that was
/// never restarted; equal states would have unequal bytes, and a machine that walks the collection would part its replica from the others.
/// </summary>
internal static class JsonPayload
{
    /// <summary>
    /// For commands and queries: members that the type lacks, duplicate members, missing required ones and nulls where none may be are
    /// refused, so a misspelt member never passes for an absent one.
    /// </summary>
    public static JsonSerializerOptions Strict => PayloadOptions.Strict;

    /// <summary>For results, answers and states: members that the reading build does not know are passed over.</summary>
    public static JsonSerializerOptions Lenient => PayloadOptions.Lenient;

    /// <summary>As <see cref="RequireOrdered(Type, JsonSerializerOptions)"/> for a state, once per type.</summary>
    public static void RequireOrdered<T>() => JsonState.RequireOrdered<T>();

    /// <summary>Walks everything that a value of the type may hold.</summary>
    /// <exception cref="NotSupportedException">Names the first hash-ordered collection and what to use instead.</exception>
    public static void RequireOrdered(Type type, JsonSerializerOptions options) => PayloadOptions.RequireOrdered(type, options);
}
