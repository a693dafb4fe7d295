using ActorPhysics.Entities.Processes;

namespace ActorPhysics.Samples.Fulfilment;

public sealed record Line(string Article, uint Count);

/// <param name="ApprovalWindow">How long the paid order waits for its approval before it is refunded.</param>
public sealed record Place(string Customer, List<Line> Lines, string Card, TimeSpan ApprovalWindow);

public sealed record Approve;

/// <summary>The names of the steps in which an order waits or ends.</summary>
public static class OrderSteps
{
    public const string Reserving = nameof(Reserving);
    public const string Charging = nameof(Charging);
    public const string AwaitingApproval = nameof(AwaitingApproval);
    public const string Shipped = nameof(Shipped);
    public const string Refunding = nameof(Refunding);
    public const string Cancelled = nameof(Cancelled);

    /// <summary>A charge is in doubt or a refund has failed, so somebody must ask the provider.</summary>
    public const string Unresolved = nameof(Unresolved);

    public static IReadOnlyList<string> Open { get; } = [Reserving, Charging, AwaitingApproval, Refunding, Unresolved];
}

[OrderedIndex(nameof(Tenant), nameof(Customer), nameof(PlacedAt))]
[OrderedIndex(nameof(Tenant), nameof(Step), nameof(StepSince))]
public sealed class OrderState : ProcessState
{
    public string Tenant { get; set; } = "";
    public string Customer { get; set; } = "";
    public List<Line> Lines { get; set; } = [];
    public string Card { get; set; } = "";
    public TimeSpan ApprovalWindow { get; set; }
    public DateTimeOffset PlacedAt { get; set; }
    public bool IsReserved { get; set; }
    public long Cents { get; set; }
    public string? PaymentId { get; set; }
}
