namespace ActorPhysics.Hosting.Configuration;

/// <summary>What a node asks of the clients of entities. See docs/entities-front-end.md.</summary>
public sealed record EntitySettings
{
    /// <summary>Refuses the transactions of clients that would run handlers in their own process, perhaps those of an older build.</summary>
    public bool HandlersOnNodesOnly { get; init; }
}
