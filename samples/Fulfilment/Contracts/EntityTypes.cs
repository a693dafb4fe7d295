namespace ActorPhysics.Samples.Fulfilment;

/// <summary>The names under which the nodes register their entities. They are stored, so they never change.</summary>
public static class EntityTypes
{
    public const string Shop = "shop";
    public const string Article = "article";
    public const string Customer = "customer";
    public const string Order = "order";
}
