using System.Diagnostics;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Akka.Messages;

/// <summary>An encoded command or query. The actor of a group replies to it with an <see cref="OperationReply"/>.</summary>
/// <param name="Payload">The encoded command or query.</param>
/// <param name="Patience">The timeout, which may be <see cref="Timeout.InfiniteTimeSpan"/>. A reply is sent when it expires, too.</param>
public abstract record GroupOperation(ReadOnlyMemory<byte> Payload, TimeSpan Patience) : IPhysicsMessage
{
    internal bool IsWrite => this is StrongWrite or GroupOrder;

    /// <summary>The span in which the operation was created. Akka.NET does not carry <see cref="Activity.Current"/> from actor to actor.</summary>
    internal string? TraceParent { get; init; } = Telemetry.Source.HasListeners() ? Activity.Current?.Id : null;
}

/// <summary>A command: applied once, however often it has to be sent, and acknowledged under a commit certificate.</summary>
public sealed record StrongWrite(ReadOnlyMemory<byte> Payload, TimeSpan Patience) : GroupOperation(Payload, Patience);

/// <summary>
/// A command about a transaction or the outbox: a repetition changes nothing, so it needs no session. Only this library's own actors send it.
/// </summary>
internal sealed record GroupOrder(CommandKind Kind, ReadOnlyMemory<byte> Payload, TimeSpan Patience) : GroupOperation(Payload, Patience);

/// <summary>Asks the group's leader what is owed to the outside world.</summary>
internal sealed record OutboxRead(ReadOnlyMemory<byte> Payload, TimeSpan Patience) : GroupOperation(Payload, Patience);

/// <summary>A query.</summary>
/// <param name="Level"><see cref="ConsistencyLevel.StrongRead"/>, <see cref="ConsistencyLevel.LeaseRead"/> or <see cref="ConsistencyLevel.FollowerRead"/>.</param>
public sealed record GroupRead(ReadOnlyMemory<byte> Payload, TimeSpan Patience, ConsistencyLevel Level = ConsistencyLevel.StrongRead) : GroupOperation(Payload, Patience);

/// <summary>An operation that is routed to the group that owns a key of a space.</summary>
public sealed record SpaceOperation(string Space, SpaceKey Key, GroupOperation Operation) : IPhysicsMessage;

/// <summary>The outcome of an operation, with its result and certificate.</summary>
/// <param name="Outcome"><see cref="ResponseOutcome.Ok"/>, or why there is no result.</param>
/// <param name="MayHaveTakenEffect">False if the command was not applied and never will be.</param>
public sealed record OperationReply(ResponseOutcome Outcome, bool MayHaveTakenEffect) : IPhysicsMessage
{
    public bool IsDone => Outcome == ResponseOutcome.Ok;

    /// <summary>The state machine's result or answer.</summary>
    public ReadOnlyMemory<byte> Result { get; init; }

    /// <summary>Where a command took effect; <c>default</c> for reads.</summary>
    public Coordinate Coordinate { get; init; }

    /// <summary>The command's place within that entry.</summary>
    public EntryOrdinal Ordinal { get; init; }

    /// <summary>The frontier consulted: C for writes and linearizable reads, A for follower reads.</summary>
    public Coordinate Frontier { get; init; }

    public ConsistencyLevel Level { get; init; }

    /// <summary>The encoded certificate; <see cref="Wire.Certificates.ProofCodec"/> proves it again. Empty when the level has none.</summary>
    public ReadOnlyMemory<byte> Proof { get; init; }

    /// <summary>The reason for a failure; empty on success.</summary>
    public string Detail { get; init; } = "";

    /// <param name="response">Its bytes are copied.</param>
    internal static OperationReply Of(in ClientResponse response, ReadOnlyMemory<byte> proof, bool mayHaveTakenEffect) => new(response.Outcome, mayHaveTakenEffect)
    {
        Result = response.Result.ToArray(),
        Coordinate = response.Coordinate,
        Ordinal = response.Ordinal,
        Frontier = response.Frontier,
        Level = response.Level,
        Proof = proof,
        Detail = System.Text.Encoding.UTF8.GetString(response.Detail),
    };
}
