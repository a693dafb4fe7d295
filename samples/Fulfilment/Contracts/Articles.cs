namespace ActorPhysics.Samples.Fulfilment;

public sealed record Restock(uint Count, uint PriceCents);

public sealed class ArticleState
{
    public long PriceCents { get; set; }
    public long Free { get; set; }
    public long Shipped { get; set; }

    /// <summary>The reserved counts by order id.</summary>
    public Dictionary<string, long> Reserved { get; } = [];
}
