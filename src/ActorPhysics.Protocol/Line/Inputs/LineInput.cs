using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core.Boundaries;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Line.Records;
using ActorPhysics.Protocol.Reads;

namespace ActorPhysics.Protocol.Line.Inputs;

/// <summary>Everything that can happen to a replica. The stepper reads no clock: each input brings the host's monotonic time.</summary>
internal abstract class LineInput(MonotonicTime now)
{
    public MonotonicTime Now { get; } = now;
}

/// <summary>The first input of a run, once.</summary>
/// <param name="now">The host's time.</param>
/// <param name="since">When no former process of the replica ran any more, by the same clock: what it promised a leader it promised before.</param>
internal sealed class Started(MonotonicTime now, MonotonicTime since) : LineInput(now)
{
    public MonotonicTime Since { get; } = since;
}

/// <summary>A message of a peer, decoded; what it claims is checked by the stepper.</summary>
internal sealed class MessageArrived(MonotonicTime now, LineMessage message) : LineInput(now)
{
    public LineMessage Message { get; } = message;
}

/// <summary>A timer reached the time of its latest <c>SetTimer</c>.</summary>
internal sealed class TimerFired(MonotonicTime now, LineTimer timer) : LineInput(now)
{
    public LineTimer Timer { get; } = timer;
}

/// <summary>The host's estimate of its own and its peers' load has changed.</summary>
internal sealed class LoadChanged(MonotonicTime now, LoadAllowance allowance) : LineInput(now)
{
    public LoadAllowance Allowance { get; } = allowance;
}

/// <summary>Whether the replica lets others stand for election first, because its node is or was unfit.</summary>
internal sealed class CandidacyChanged(MonotonicTime now, bool standsLast) : LineInput(now)
{
    public bool StandsLast { get; } = standsLast;
}

/// <summary>A leader that cannot hand over falls silent, so that the others elect one. Other roles ignore it.</summary>
internal sealed class StepDownRequested(MonotonicTime now) : LineInput(now);

/// <summary>A replica has at most one timer of each kind.</summary>
internal enum LineTimer
{
    /// <summary>Follower and candidate: the leader is silent, or the election brought nobody.</summary>
    Election,

    /// <summary>Leader: heartbeats, retransmission, check-quorum, transfer deadline.</summary>
    Heartbeat,
}

/// <summary>All journal records through <paramref name="through"/> are durable.</summary>
internal sealed class RecordsDurable(MonotonicTime now, RecordNumber through) : LineInput(now)
{
    public RecordNumber Through { get; } = through;
}

/// <summary>The state machine has applied the trunk through <paramref name="through"/>.</summary>
internal sealed class EntriesApplied(MonotonicTime now, LogIndex through) : LineInput(now)
{
    public LogIndex Through { get; } = through;
}

/// <summary>
/// The state machine applied the entries through <paramref name="through"/> and cannot apply the next one. The replica keeps voting and replicating.
/// </summary>
internal sealed class ApplyHalted(MonotonicTime now, LogIndex through) : LineInput(now)
{
    public LogIndex Through { get; } = through;
}

/// <summary>The state machine is ready for the entry at which it halted.</summary>
internal sealed class ApplyResumed(MonotonicTime now) : LineInput(now);

/// <summary>The halted replica gives its state up, and asks its leader for a snapshot.</summary>
internal sealed class StateWanted(MonotonicTime now) : LineInput(now);

/// <summary>The leader is to send its newest snapshot to a peer that asked for it.</summary>
internal sealed class ReseedRequested(MonotonicTime now, ReplicaId peer) : LineInput(now)
{
    public ReplicaId Peer { get; } = peer;
}

/// <summary>The host has loaded evicted entries into the log.</summary>
internal sealed class EntriesLoaded(MonotonicTime now) : LineInput(now);

/// <summary>The host wants a snapshot before one is due.</summary>
internal sealed class SnapshotRequested(MonotonicTime now, bool isUrgent) : LineInput(now)
{
    /// <summary>Write it at full speed, because commands may be refused until the log is trimmed.</summary>
    public bool IsUrgent { get; } = isUrgent;
}

/// <summary>A batch of client commands, encoded; its requests are answered when the entry is applied, or refused.</summary>
internal sealed class WriteRequested(MonotonicTime now, LogTime time, ReadOnlyMemory<byte> commands,
    IReadOnlyList<RequestToken> requests) : LineInput(now)
{
    public LogTime Time { get; } = time;
    public ReadOnlyMemory<byte> Commands { get; } = commands;

    /// <summary>Whether <see cref="Time"/> holds even if earlier entries have a later one.</summary>
    internal bool SetsTimeBack { get; init; }

    /// <summary>One per command, by ordinal.</summary>
    public IReadOnlyList<RequestToken> Requests { get; } = requests;
}

/// <summary>Reads of one level that arrived together; they share one certificate.</summary>
internal sealed class ReadRequested(MonotonicTime now, LineReadLevel level, IReadOnlyList<RequestToken> requests) : LineInput(now)
{
    public LineReadLevel Level { get; } = level;
    public IReadOnlyList<RequestToken> Requests { get; } = requests;
}

/// <summary>Names a request to the host that brought it. Opaque to the stepper.</summary>
[Experimental("APINTERNAL")]
public readonly record struct RequestToken(ulong Source, ulong Request);

/// <summary>Hand leadership to <paramref name="target"/>, or to the most advanced connected voter when it is <see cref="ReplicaId.None"/>.</summary>
internal sealed class TransferRequested(MonotonicTime now, RequestToken request, ReplicaId target) : LineInput(now)
{
    public RequestToken Request { get; } = request;
    public ReplicaId Target { get; } = target;
}

/// <summary>
/// Change the group's members, if its ConfigEpoch is still <paramref name="expected"/>. The request is answered when the first step of the change
/// is committed; whoever leads then takes the further ones.
/// </summary>
internal sealed class MembershipRequested(MonotonicTime now, RequestToken request, ConfigEpoch expected, MembershipTarget target) : LineInput(now)
{
    public RequestToken Request { get; } = request;
    public ConfigEpoch Expected { get; } = expected;
    public MembershipTarget Target { get; } = target;
}

/// <summary>The host has made sure that no node besides the founders holds anything of the group. It counts for the present pre-vote.</summary>
internal sealed class FoundingAllowed(MonotonicTime now) : LineInput(now);

/// <summary>The node of a member whose storage is lost now hosts an empty replica to take its place. Only a leader acts on it.</summary>
internal sealed class ReplacementHosted(MonotonicTime now, ReplicaId lost, ReplicaId replacement) : LineInput(now)
{
    public ReplicaId Lost { get; } = lost;
    public ReplicaId Replacement { get; } = replacement;
}

/// <summary>The connection to a peer's node is up: what was in flight before is lost.</summary>
internal sealed class PeerConnected(MonotonicTime now, ReplicaId peer) : LineInput(now)
{
    public ReplicaId Peer { get; } = peer;
}

/// <summary>The connection to a peer's node broke. It starts a pre-vote at once when the peer led; it shortens no lease promise.</summary>
internal sealed class PeerDisconnected(MonotonicTime now, ReplicaId peer) : LineInput(now)
{
    public ReplicaId Peer { get; } = peer;
}

/// <summary>The snapshot asked for by <c>CaptureSnapshot</c> is durable.</summary>
internal sealed class SnapshotCaptured(MonotonicTime now, VerifiedStateSnapshot proof, SnapshotDescription snapshot) : LineInput(now)
{
    public VerifiedStateSnapshot Proof { get; } = proof;
    public SnapshotDescription Snapshot { get; } = snapshot;

    /// <summary>The log after this index is not to be trimmed yet, because an archive or a peer may lack it; null if nothing waits.</summary>
    internal LogIndex? KeepsLogAfter { get; init; }
}

/// <summary>The snapshot asked for by <c>CaptureSnapshot</c> could not be written; the next threshold tries again.</summary>
internal sealed class SnapshotCaptureFailed(MonotonicTime now) : LineInput(now);

/// <summary>A chunk asked for by <c>ReadSnapshotChunk</c>. No bytes mean that the snapshot is gone.</summary>
internal sealed class SnapshotChunkRead(MonotonicTime now, ReplicaId peer, SnapshotDescription snapshot,
    ulong offsetBytes, ReadOnlyMemory<byte> bytes) : LineInput(now)
{
    public ReplicaId Peer { get; } = peer;
    public SnapshotDescription Snapshot { get; } = snapshot;
    public ulong OffsetBytes { get; } = offsetBytes;
    public ReadOnlyMemory<byte> Bytes { get; } = bytes;
}

/// <summary>A received chunk was written aside; the stream goes on at <paramref name="nextOffsetBytes"/> (0: it was damaged, start again).</summary>
internal sealed class SnapshotChunkStored(MonotonicTime now, SnapshotDescription snapshot, ulong nextOffsetBytes) : LineInput(now)
{
    public SnapshotDescription Snapshot { get; } = snapshot;
    public ulong NextOffsetBytes { get; } = nextOffsetBytes;
}

/// <summary>A received snapshot is complete, verified, durable, and a state machine restored from it stands ready to be adopted.</summary>
internal sealed class SnapshotPrepared(MonotonicTime now, VerifiedStateSnapshot proof, SnapshotDescription snapshot) : LineInput(now)
{
    public VerifiedStateSnapshot Proof { get; } = proof;
    public SnapshotDescription Snapshot { get; } = snapshot;
}
