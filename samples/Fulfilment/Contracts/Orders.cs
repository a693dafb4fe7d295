namespace ActorPhysics.Samples.Fulfilment;

public sealed record Line(string Article, uint Count);

/// <param name="ApprovalWindow">How long the paid order waits for its approval before it is refunded.</param>
public sealed record Place(string Customer, List<Line> Lines, string Card, TimeSpan ApprovalWindow);

public sealed record Approve;

public enum Stage
{
    Reserving,
    Charging,
    AwaitingApproval,
    Shipped,
    Refunding,
    Cancelled,

    /// <summary>A charge is in doubt or a refund has failed, so somebody must ask the provider.</summary>
    Unresolved,
}

[OrderedIndex(nameof(Tenant), nameof(Customer), nameof(PlacedAt))]
[OrderedIndex(nameof(Tenant), nameof(WaitingSince))]
public sealed class OrderState
{
    public string Tenant { get; set; } = "";
    public string Customer { get; set; } = "";
    public List<Line> Lines { get; set; } = [];
    public string Card { get; set; } = "";
    public TimeSpan ApprovalWindow { get; set; }
    public DateTimeOffset PlacedAt { get; set; }
    public Stage Stage { get; set; }

    /// <summary>When the order entered its stage, or null once it is shipped or cancelled.</summary>
    public DateTimeOffset? WaitingSince { get; set; }
    public long Cents { get; set; }
    public string? PaymentId { get; set; }
}
