using System.Text.Json.Nodes;

namespace ActorPhysics.Samples.Fulfilment;

/// <summary>The second version stores the name in two parts. The class is public so that the demo's audit can read it.</summary>
[OrderedIndex(nameof(Tenant), nameof(Email), IsUnique = true)]
public sealed class CustomerState
{
    public string Tenant { get; set; } = "";
    public string? Email { get; set; }
    public string FirstName { get; private set; } = "";
    public string LastName { get; private set; } = "";

    public string Name => $"{FirstName} {LastName}".TrimEnd();

    public void Rename(string name) => (FirstName, LastName) = Split(name);

    [MigrationStep(1, Changes = ["name", "firstName", "lastName"])]
    private static void SplitName(JsonObject json)
    {
        (json["firstName"], json["lastName"]) = Split((string?)json["name"] ?? "");
        json.Remove("name");
    }

    private static (string First, string Last) Split(string name) => name.Split(' ', 2) is [var first, var last] ? (first, last) : (name, "");
}
