namespace ActorPhysics.Entities;

/// <summary>How an entity's call to another system is made. See docs/guide/entities-calls.md.</summary>
public sealed record CallOptions
{
    /// <summary>
    /// The idempotency key that the other system gets, such as an invoice's id. Unlike a derived key, it is the same
    /// after every restore and put-back. One that is not plain ASCII, or has over 255 characters, is sent as its
    /// SHA-256.
    /// </summary>
    public string? IdempotencyKey { get; init; }

    /// <summary>Lets the entity cancel the call, and comes back in its answer. A pending call of that name is cancelled.</summary>
    public string? Name { get; init; }

    /// <summary>No attempt begins after this time, and the call then ends with a failure. Null for none.</summary>
    public DateTimeOffset? Deadline { get; init; }

    /// <summary>
    /// The calls with one key share the destination's <c>MaxRunningPerKey</c>. It has up to 512 bytes. Null stands for the request's tenant.
    /// </summary>
    public string? LimitKey { get; init; }

    /// <summary>
    /// By default a call waits until the entity's earlier calls to that destination have ended. An unordered one neither waits nor holds up others.
    /// </summary>
    public bool IsUnordered { get; init; }
}
