namespace ActorPhysics.Peers.ShopDriver;

/// <summary>A request whose outcome is known.</summary>
/// <param name="Effects">For a delivery the number of orders. For others it is 1, and 0 after a refusal.</param>
/// <param name="Repeats">How often it was sent again, after a 5xx or a lost connection.</param>
internal sealed record Answered(object Body, int Effects, int Repeats, TimeSpan Took);
