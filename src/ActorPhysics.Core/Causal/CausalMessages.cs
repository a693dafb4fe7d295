using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Crdts;
using ActorPhysics.Protocol.Crdts;

namespace ActorPhysics.Core.Causal;

/// <summary>A vertex of the history.</summary>
/// <param name="Node">Where it was written.</param>
/// <param name="Parents">The heads of its replica at the time. The previous event of its origin is implied.</param>
/// <param name="Time">A hybrid logical clock in microseconds: later than that of every ancestor, whatever the wall clocks say.</param>
internal sealed record CausalEvent(Dot Id, NodeId Node, Dot[] Parents, ulong Time, ReadOnlyMemory<byte> Delta)
{
    /// <summary>About what it takes in memory, and more than it takes encoded.</summary>
    public int Bytes => 128 + (24 * Parents.Length) + Delta.Length;
}

/// <summary>A captured <see cref="CrdtStore"/>, with the events that it holds.</summary>
/// <param name="Time">The latest time of those events.</param>
internal sealed record CausalImage(Dot[] Seen, Dot[] Heads, ulong Time, ReadOnlyMemory<byte> Store);

/// <summary>All that a replica keeps on disk, in place of its journal so far.</summary>
/// <param name="Log">The events in the image that are not trimmed.</param>
/// <param name="Orphans">Events whose ancestors were lost to disk damage.</param>
internal sealed record CausalCheckpoint(CausalImage Image, IReadOnlyList<CausalEvent> Log, IReadOnlyList<CausalEvent> Orphans);

/// <summary>A part of an image. Only the last one has <see cref="CausalImage.Seen"/> and <see cref="CausalImage.Heads"/>.</summary>
/// <param name="Transfer">Numbers the images of the sender's run.</param>
internal sealed record ImagePart(long Transfer, int Offset, bool IsLast, CausalImage Content);

/// <summary>One round of anti-entropy: what the receiver lacks, or nothing as a heartbeat. Answered with a <see cref="SyncAck"/>.</summary>
/// <param name="Origin">The sender's run.</param>
/// <param name="Membership">The version of the sender's member list.</param>
/// <param name="KnownOrigin">From the answer to the previous round; 0 if there was none.</param>
/// <param name="KnownCount">The number of events that the receiver had then.</param>
internal sealed record SyncRequest(ulong Origin, ulong Membership, ulong KnownOrigin, long KnownCount, IReadOnlyList<CausalEvent> Events, ImagePart? Part);

/// <param name="Durable">The entries of the replica's durable vector that the asker does not know yet.</param>
/// <param name="Direct">Origins that send to this replica themselves. Nobody needs to relay their events.</param>
/// <param name="Transfer">The image that is being received from the asker.</param>
/// <param name="ReceivedBytes">Where that image continues.</param>
internal sealed record SyncAck(ulong Origin, Dot[] Durable, ulong[] Direct, long Transfer, int ReceivedBytes);
