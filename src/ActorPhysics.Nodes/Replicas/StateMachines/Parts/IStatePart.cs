using System.Buffers;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Parts;

/// <summary>Names the parts of a replicated state that most groups do not have; the numbers are part of the format of snapshots and parcels.</summary>
internal enum StatePartTag : uint
{
    /// <summary>Ends the parts.</summary>
    None = 0,
    Transactions = 1,
    Outbox = 2,
    MachineVersion = 3,
    RecentWrites = 4,
    Rewind = 5,
}

/// <summary>
/// A part of a replicated state beside the machine, the sessions and the keys. It is written only when it is not empty, so a group that has no use for it
/// writes the snapshots, and has the digests, that it had before there was such a part. Used by the replica's loop, but for what <see cref="Capture"/> returns.
/// </summary>
internal interface IStatePart
{
    StatePartTag Tag { get; }

    bool IsEmpty { get; }

    /// <summary>A picture of this part as it is now; asked for only when it is not empty. Equal parts write equal bytes.</summary>
    IStateCapture Capture();

    /// <summary>Takes over a captured part; called on an empty one.</summary>
    /// <exception cref="InvalidDataException">The bytes are no such part.</exception>
    void Restore(Stream part);

    /// <summary>Takes out what belongs to keys of the range, to travel with them, and returns it; null when that is nothing. The capture is written at once.</summary>
    IStateCapture? Partition(KeyRange range, ShardingKind kind);

    /// <summary>Adds what <see cref="Partition"/> took out at another group.</summary>
    /// <exception cref="InvalidDataException">The bytes are no such part; the replica is then stopped.</exception>
    void Absorb(Stream part);

    /// <summary>Writes what changed here since the last call, for the running digest; nothing when nothing did. Called after every entry with commands.</summary>
    void TakeChanges(IBufferWriter<byte> changes);
}
