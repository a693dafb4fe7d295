using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Nodes.Replicas.StateMachines;

/// <summary>A machine whose erased data must leave the nodes' files, and stay out of restores. See docs/design/erasure.md.</summary>
internal interface IErasingMachine
{
    ErasureStatus Erasures { get; }

    /// <summary>Whether background steps may still have data to remove for an erasure up to this clock.</summary>
    bool IsRemoving(ulong clock);

    /// <summary>Searches a bounded part of the state for what an erasure without a tombstone may have left.</summary>
    /// <param name="from">Empty for the first page.</param>
    UntracedPage FindUntraced(ByteString from);

    /// <summary>Repeats, in a state from a backup, the erasures that came after it.</summary>
    /// <param name="shard">The state that holds this machine.</param>
    /// <param name="erasures">In the machine's own form, and of all shards.</param>
    /// <param name="taker">The group that takes the keys in this shard's split or merge; default if none is known.</param>
    /// <exception cref="InvalidDataException">One of them cannot be repeated in this state.</exception>
    void EraseAgain(ReplicatedState shard, ReadOnlySpan<byte> erasures, GroupId taker);

    /// <summary>Repeats the erasures of keys that were on their way to this shard at the restore.</summary>
    void EraseArrived(KeyOwnership keys, GroupId self, LogTime now);

    /// <summary>What a restore could not finish, until an operator has settled it. Each row is read when it is asked for.</summary>
    IEnumerable<(string Key, string Reason)> ReadUnfinishedErasures();
}

/// <param name="Clock">No erasure so far has a later one.</param>
/// <param name="LastErasure">Its clock; 0 if there was none.</param>
/// <param name="RemovedAt">When erased data last left the state.</param>
internal readonly record struct ErasureStatus(ulong Clock, ulong LastErasure, LogTime RemovedAt)
{
    /// <summary>How many messages and calls hold erased data until they are delivered.</summary>
    public long Pending { get; init; }

    /// <summary>Whether a split or a merge may keep hidden rows here.</summary>
    public bool IsMoving { get; init; }

    /// <summary>Differs once data has left the state that is erased, or that another shard may erase.</summary>
    public object? Revision { get; init; }
}
