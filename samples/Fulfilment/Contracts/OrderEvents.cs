namespace ActorPhysics.Samples.Fulfilment;

public interface IOrderEvent;

public sealed record Placed(string Customer) : IOrderEvent;

public sealed record Reserved(long Cents) : IOrderEvent;

public sealed record Paid(string PaymentId) : IOrderEvent;

public sealed record Shipped(string Customer, long Cents) : IOrderEvent;

public sealed record ApprovalMissed : IOrderEvent;

public sealed record Cancelled(string Reason) : IOrderEvent;

public sealed record Escalated(string Reason) : IOrderEvent;
