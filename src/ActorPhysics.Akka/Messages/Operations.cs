using System.Diagnostics;
using ActorPhysics.Client;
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
    /// <summary>Puts the operation into a causal session: <see cref="CausalToken.Empty"/> at first, then the last <see cref="OperationReply.Token"/>.</summary>
    public CausalToken? Token { get; init; }

    internal bool IsWrite => this is StrongWrite or WeakWrite or GroupOrder;

    /// <summary>The span in which the operation was created. Akka.NET does not carry <see cref="Activity.Current"/> from actor to actor.</summary>
    internal string? TraceParent { get; init; } = Telemetry.Source.HasListeners() ? Activity.Current?.Id : null;
}

/// <summary>A command: applied once, however often it has to be sent, and acknowledged under a commit certificate.</summary>
public sealed record StrongWrite(ReadOnlyMemory<byte> Payload, TimeSpan Patience) : GroupOperation(Payload, Patience);

/// <summary>A command that any replica accepts and forwards later. It applies at most once and may be lost. See <see cref="OperationReply.WeakWrite"/>.</summary>
public sealed record WeakWrite(ReadOnlyMemory<byte> Payload, TimeSpan Patience) : GroupOperation(Payload, Patience);

/// <summary>Asks the actor of any group or space what became of a weak write. See <see cref="OperationReply.WeakWrite"/>.</summary>
public sealed record AskFate(WeakWriteTicket Ticket, TimeSpan Patience) : GroupOperation(ReadOnlyMemory<byte>.Empty, Patience);

/// <summary>
/// A command about a transaction or the outbox: a repetition changes nothing, so it needs no session. Only this library's own actors send it.
/// </summary>
internal sealed record GroupOrder(CommandKind Kind, ReadOnlyMemory<byte> Payload, TimeSpan Patience) : GroupOperation(Payload, Patience);

/// <summary>Asks the group's leader what is owed to the outside world.</summary>
internal sealed record OutboxRead(ReadOnlyMemory<byte> Payload, TimeSpan Patience) : GroupOperation(Payload, Patience);

/// <summary>A query.</summary>
/// <param name="Level">Any level of reads except <see cref="ConsistencyLevel.SnapshotRead"/>. Bounded staleness needs at least one of the two bounds.</param>
public sealed record GroupRead(ReadOnlyMemory<byte> Payload, TimeSpan Patience, ConsistencyLevel Level = ConsistencyLevel.StrongRead) : GroupOperation(Payload, Patience)
{
    /// <summary>For bounded staleness: how old the replica's proof may be. Zero is no bound.</summary>
    public TimeSpan Within
    {
        get;
        init => field = value >= TimeSpan.Zero ? value : throw new ArgumentOutOfRangeException(nameof(value), value, "The bound must not be negative.");
    }

    /// <summary>For bounded staleness: by how many entries the replica may lag. 0 is no bound.</summary>
    public ulong WithinEntries { get; init; }

    internal ReadLevel ReadLevel => new(Level, WithinEntries, Within == TimeSpan.Zero ? 0 : ReadLevel.Within(Within).MaxLagMs);
}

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

    /// <summary>The frontier consulted: C for writes and for strong and lease reads, E for weak writes, A otherwise.</summary>
    public Coordinate Frontier { get; init; }

    public ConsistencyLevel Level { get; init; }

    /// <summary>The encoded certificate; <see cref="Wire.Certificates.ProofCodec"/> proves it again. Empty when the level has none.</summary>
    public ReadOnlyMemory<byte> Proof { get; init; }

    /// <summary>How far the frontier is known to lie behind the commit frontier.</summary>
    public ulong KnownLagEntries { get; init; }

    /// <summary>For a bounded read, also one that is too stale: the age of the replica's proof. Otherwise null.</summary>
    public TimeSpan? ProofAge { get; init; }

    /// <summary>In a causal session: the operation's token, advanced to cover this reply. Null outside one.</summary>
    public CausalToken? Token { get; init; }

    /// <summary>The ticket and fate of a weak write; null for other operations.</summary>
    public WeakWriteStatus? WeakWrite => IsDone && Level == ConsistencyLevel.WeakWrite ? WeakWriteStatus.Decode(Result.Span) : null;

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
        KnownLagEntries = response.KnownLagEntries,
        ProofAge = response.ProofAgeMs == 0 ? null : TimeSpan.FromMilliseconds(response.ProofAgeMs),
        Token = PhysicsSerializer.TokenOf(response.Token),
        Detail = System.Text.Encoding.UTF8.GetString(response.Detail),
    };
}
