using System.Collections.Immutable;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Sessions;

namespace ActorPhysics.Protocol.Transactions;

/// <summary>What a group knows of a part; the numbers are part of the wire format and of snapshots.</summary>
public enum PartState : byte
{
    /// <summary>Nothing: it was never heard of.</summary>
    Unknown = 0,

    /// <summary>It voted yes and holds its locks: it will do what the home decides.</summary>
    Prepared = 1,

    /// <summary>It has taken effect.</summary>
    Committed = 2,

    /// <summary>It has not taken effect and never will.</summary>
    Aborted = 3,

    /// <summary>The transaction began too long ago: what was known of it is forgotten, and nothing new of it is taken.</summary>
    Forgotten = 4,
}

/// <summary>Why a transaction has not taken effect; the numbers are part of the wire format and of snapshots.</summary>
public enum AbortReason : byte
{
    None = 0,

    /// <summary>Something that it had read is not so any more.</summary>
    Conflict = 1,

    /// <summary>The state machine objected to one of its commands; its words come along.</summary>
    Precondition = 2,

    /// <summary>Somebody who needed to know settled it before all of its parts were prepared: an older transaction, or a node that had not heard of its client for long.</summary>
    Wounded = 3,

    /// <summary>Its client gave up before it was decided.</summary>
    TimedOut = 4,

    /// <summary>A command or check makes no sense to the state machine; its words come along.</summary>
    Refused = 5,
}

/// <summary>A part that voted yes. Invariant: its keys are locked for it until the home has decided and the part is finished.</summary>
/// <param name="Id">Which part of which transaction.</param>
/// <param name="Place">Where it was prepared. Its commands take effect as if they stood there, so its results are known from then on.</param>
/// <param name="Time">The log time at that place: the transaction commits at this time or later.</param>
/// <param name="Parts">Where all parts are found, the home first.</param>
/// <param name="Written">The keys of its commands.</param>
/// <param name="Read">The keys that it only looked at.</param>
/// <param name="Commands">For the state machine, in order.</param>
/// <param name="Results">What they result in, one each.</param>
internal sealed record PreparedPart(
    TransactionPartId Id,
    CommandPlace Place,
    LogTime Time,
    ImmutableArray<PartAnchor> Parts,
    ImmutableArray<SpaceKey> Written,
    ImmutableArray<SpaceKey> Read,
    ImmutableArray<ReadOnlyMemory<byte>> Commands,
    ImmutableArray<ReadOnlyMemory<byte>> Results)
{
    /// <summary>The part's own key.</summary>
    public SpaceKey Key => Parts[(int)Id.Part.Value].Key;

    /// <summary>The commands that share their keys, sorted by key. Their results are empty, and they take effect where the part is finished.</summary>
    internal ImmutableArray<SharedAdd> Shared { get; init; } = [];
}

/// <summary>How a part ended.</summary>
/// <param name="Id">Which part of which transaction.</param>
/// <param name="Key">The part's own key: whoever owns it is asked what became of the part.</param>
/// <param name="State"><see cref="PartState.Committed"/> or <see cref="PartState.Aborted"/>.</param>
/// <param name="Time">When the transaction committed, the same in all parts; or when it was refused here.</param>
/// <param name="Reason">Why it was aborted; none otherwise.</param>
/// <param name="Detail">The machine's words, for people; empty for most.</param>
/// <param name="Results">One for each command; empty when aborted.</param>
internal sealed record FinishedPart(
    TransactionPartId Id, SpaceKey Key, PartState State, LogTime Time, AbortReason Reason, string Detail, ImmutableArray<ReadOnlyMemory<byte>> Results)
{
    public static FinishedPart Committed(TransactionPartId id, SpaceKey key, LogTime time, ImmutableArray<ReadOnlyMemory<byte>> results) =>
        new(id, key, PartState.Committed, time, AbortReason.None, "", results);

    public static FinishedPart Aborted(TransactionPartId id, SpaceKey key, LogTime time, AbortReason reason, string detail = "") =>
        new(id, key, PartState.Aborted, time, reason, detail, []);
}

/// <summary>A decision to commit that the home keeps until every part has heard of it.</summary>
internal sealed record OpenDecision(TransactionId Id, LogTime Time, ImmutableArray<PartAnchor> Parts);
