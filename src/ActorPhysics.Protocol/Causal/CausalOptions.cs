using ActorPhysics.Core.Causal;
using ActorPhysics.Core.Crdts;

namespace ActorPhysics.Protocol.Causal;

/// <summary>The bounds of a causal replica. Events are measured by <see cref="CausalEvent.Bytes"/>.</summary>
internal sealed record CausalOptions
{
    public TimeSpan Heartbeat { get; init; } = TimeSpan.FromMilliseconds(400);

    public int MaxDeltaBytes { get; init; } = 1024 * 1024;

    /// <summary>The size of a message and of a journal record, unless one event is larger.</summary>
    public int BatchBytes { get; init; } = 512 * 1024;

    /// <inheritdoc cref="CrdtLimits.PageBytes"/>
    public int PageBytes { get; init; } = CrdtLimits.PageBytes;

    /// <summary>How much may wait for the disk, and how much for other replicas.</summary>
    public int MaxPendingBytes { get; init; } = 32 * 1024 * 1024;

    /// <summary>Beyond this even unstable events leave the log. A replica that lacks them gets the state instead.</summary>
    public int MaxLogBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>The newest events stay in the log though they are stable, so that the history can be drawn.</summary>
    public int MinLogBytes { get; init; } = 64 * 1024;

    /// <summary>The quota of the captured store. A checkpoint must fit into one array, so the default is also the most.</summary>
    public long MaxStateBytes { get; init; } = 1024 * 1024 * 1024;

    /// <summary>The least that the journal grows between checkpoints under load.</summary>
    public int CheckpointBytes { get; init; } = 4 * 1024 * 1024;
}
