namespace ActorPhysics.Samples.Fulfilment;

[OrderedIndex(nameof(Tenant), nameof(Email), IsUnique = true)]
internal sealed class CustomerState
{
    public string Tenant { get; set; } = "";
    public string? Email { get; set; }
    public string Name { get; private set; } = "";

    public void Rename(string name) => Name = name;
}
