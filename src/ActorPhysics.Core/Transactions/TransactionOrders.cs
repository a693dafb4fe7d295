using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Transactions;

namespace ActorPhysics.Core.Transactions;

/// <summary>Something that a transaction has read and that must still be so when it commits.</summary>
/// <param name="Query">For the state machine; it names one key.</param>
/// <param name="Expected">By what the answer is recognized; see <c>AnswerDigest</c>.</param>
[Experimental("APINTERNAL")]
public sealed record TransactionCheck(ReadOnlyMemory<byte> Query, ReadOnlyMemory<byte> Expected);

/// <summary>What a transaction does in one group: executed at once when that is all of it, prepared otherwise.</summary>
/// <param name="Id">Which part of which transaction.</param>
/// <param name="Key">The part's own key, by which it is found.</param>
/// <param name="Checks">What must be so.</param>
/// <param name="Commands">What happens then, in order; none for a part that only looks.</param>
/// <param name="Parts">Where all parts are found, the home first; empty for a transaction of one part.</param>
[Experimental("APINTERNAL")]
public sealed record PartOrder(
    TransactionPartId Id, SpaceKey Key, ImmutableArray<TransactionCheck> Checks, ImmutableArray<ReadOnlyMemory<byte>> Commands, ImmutableArray<PartAnchor> Parts)
{
    /// <summary>Under snapshot isolation, the moment since which nobody else may have written the keys of the commands; otherwise <c>default</c>.</summary>
    public LogTime Snapshot { get; init; }

    /// <summary>One byte for each command, 1 if the caller does not want its result. Empty if it wants all.</summary>
    internal ReadOnlyMemory<byte> WithoutResult { get; init; }

    internal bool WantsResultOf(int command) => command >= WithoutResult.Length || WithoutResult.Span[command] == 0;
}

/// <summary>The decision, for one part.</summary>
/// <param name="Id">Which part of which transaction.</param>
/// <param name="Key">The part's own key.</param>
/// <param name="IsCommitted">Whether the transaction takes effect. The home notes the first decision that it is told; everybody else is told what it noted.</param>
/// <param name="Time">When it committed: the latest of the times at which its parts were prepared. <c>default</c> when aborted.</param>
/// <param name="Reason">Why it was aborted; none otherwise.</param>
/// <param name="Detail">For people; empty for most.</param>
internal sealed record FinishOrder(TransactionPartId Id, SpaceKey Key, bool IsCommitted, LogTime Time, AbortReason Reason, string Detail);

/// <summary>Names a part: to probe it, so that it never will be prepared unless it is, or to settle its transaction at the home.</summary>
/// <param name="Id">Which part of which transaction.</param>
/// <param name="Key">The part's own key.</param>
internal sealed record NamedPart(TransactionPartId Id, SpaceKey Key);

/// <summary>Why a group did nothing, and keeps nothing of the request; the numbers are part of the wire format.</summary>
internal enum TransactionObstacle : byte
{
    None = 0,

    /// <summary>Another transaction holds a key: wait, or settle that one.</summary>
    Locked = 1,

    /// <summary>The group owns the part's own key and not all the others: the transaction must be divided anew.</summary>
    Scattered = 2,

    /// <summary>The transaction's times are further ahead of the group's log than clocks may be apart.</summary>
    ClockAhead = 3,

    /// <summary>A handoff waits for the range: try again.</summary>
    Handoff = 4,

    /// <summary>It was told to commit what it never prepared.</summary>
    NotPrepared = 5,

    /// <summary>Of one order among many: the part's key belongs to another group, so it must be given alone, to be sent on.</summary>
    Elsewhere = 6,
}
