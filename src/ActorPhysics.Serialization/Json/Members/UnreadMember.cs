namespace ActorPhysics.Serialization.Json.Members;

/// <summary>A member that a document holds and its type does not read.</summary>
/// <param name="Path">With <c>[]</c> for the items of a collection, so it stands for all of them.</param>
/// <param name="Name">The stored name.</param>
internal sealed record UnreadMember(string Path, string Name, Layout Owner)
{
    /// <summary>The type's member of that name, which is ignored or cannot be set; null if it has none.</summary>
    public JsonMember? Namesake { get; init; }

    /// <summary>The JSON of a type discriminator that names no subtype; null for any other member.</summary>
    public string? Discriminator { get; init; }

    /// <summary>Of all its values, in the order of the document.</summary>
    public uint Checksum { get; init; }
}
