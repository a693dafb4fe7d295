using System.Text.Json;
using System.Text.Json.Serialization;
using ActorPhysics.Akka.Testing.Tests.Text;
using ActorPhysics.Entities;

[assembly: StoredWithOptions(typeof(Letter), nameof(Letter.Options), typeof(Letter), typeof(Part))]

namespace ActorPhysics.Akka.Testing.Tests.Text;

/// <summary>A type as a library makes it: with subtypes, members of type object, and options of its own.</summary>
public class Letter
{
    public static JsonSerializerOptions Options { get; } = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        WriteIndented = true,
        IndentCharacter = '\t',
    };

    public IList<Part> AllParts { get; set; } = [];

    public static Letter Of(string text) => new()
    {
        AllParts = [new Words(text), new Tool { Arguments = { ["at"] = DateTimeOffset.UnixEpoch, ["list"] = new[] { 1.5 }, ["none"] = null } }],
    };

    public override string ToString() => JsonSerializer.Serialize(JsonSerializer.SerializeToElement(this, Options));
}

[JsonDerivedType(typeof(Words), "words")]
[JsonDerivedType(typeof(Tool), "tool")]
public abstract class Part;

public sealed class Words(string text) : Part
{
    public string Text => text;
}

public sealed class Tool : Part
{
    public IDictionary<string, object?> Arguments { get; set; } = new Dictionary<string, object?>(StringComparer.Ordinal);
}
