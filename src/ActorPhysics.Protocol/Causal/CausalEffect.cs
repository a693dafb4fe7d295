using ActorPhysics.Core.Causal;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Protocol.Line.Inputs;

namespace ActorPhysics.Protocol.Causal;

/// <summary>A client's read or update.</summary>
/// <param name="Replicas">How many disks must hold an update before it is acknowledged; 0 for a read.</param>
/// <param name="After">The events that the client's session has seen.</param>
internal sealed record CausalCall(RequestToken Request, ReadOnlyMemory<byte> Payload, int Replicas, Dot[] After, MonotonicTime Deadline, LogTime WallTime);

/// <summary>What a <see cref="CausalReplica"/> asks its host to do.</summary>
internal abstract record CausalEffect
{
    private CausalEffect()
    {
    }

    /// <summary>Append the events to the journal, then call <see cref="CausalReplica.Persisted"/>.</summary>
    public sealed record Append(IReadOnlyList<CausalEvent> Events) : CausalEffect;

    /// <summary>Write a checkpoint, then call <see cref="CausalReplica.Persisted"/>.</summary>
    public sealed record Checkpoint : CausalEffect;

    /// <summary>Send the request, then call <see cref="CausalReplica.Acknowledged"/> exactly once.</summary>
    public sealed record Send(NodeId To, SyncRequest Sync) : CausalEffect;

    public sealed record Acknowledge(RequestToken Request, SyncAck Ack) : CausalEffect;

    /// <param name="Heads">They cover all that the call saw and did.</param>
    public sealed record Reply(RequestToken Request, byte[] Result, Dot[] Heads) : CausalEffect;

    public sealed record Refuse(RequestToken Request, CausalRefusal Kind, string Reason) : CausalEffect;
}
