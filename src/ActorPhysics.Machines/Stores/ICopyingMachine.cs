using ActorPhysics.Actors.StateMachines;
using Google.Protobuf;

namespace ActorPhysics.Machines.Stores;

/// <summary>
/// A machine on a store whose rows can be copied to another shard while it serves them. Its <see cref="IPartitionedStateMachine.Partition"/> and
/// <see cref="IPartitionedStateMachine.Absorb"/> then move only what belongs to the whole shard. See docs/design/copying.md.
/// </summary>
internal interface ICopyingMachine : IPartitionedStateMachine
{
    /// <summary>The machine's first version that can do so.</summary>
    int CopyVersion { get; }

    RowTransit Transit { get; }
}

/// <summary>How a machine lays out its store. The first byte of a row's key is its table.</summary>
internal interface IRowLayout
{
    /// <summary>The table that is left to <see cref="RowTransit"/>. It lies before <see cref="FirstMovingTable"/>.</summary>
    byte TransitTable { get; }

    /// <summary>From this table on, each row moves with one key of the space.</summary>
    byte FirstMovingTable { get; }

    /// <summary>The bytes by which a moving row is sharded.</summary>
    ReadOnlySpan<byte> OwnerOf(ReadOnlySpan<byte> key);

    /// <summary>A key after this moving row's, such that all rows between the two have the same owner.</summary>
    byte[] EndOfRun(ReadOnlySpan<byte> key);

    bool IsCounted(byte table);

    /// <param name="encoded">Empty for the counts of no rows.</param>
    IRowCounts OpenCounts(ByteString encoded);
}

/// <summary>What a machine counts of some rows, such as the number of timers among them.</summary>
internal interface IRowCounts
{
    /// <param name="change">1 to add the row, and -1 to take it away.</param>
    void Count(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int change);

    ByteString Encode();
}

internal interface IRowObserver
{
    /// <param name="former">Null if the row is new.</param>
    /// <param name="value">Null if the row was deleted.</param>
    void OnChanged(ReadOnlySpan<byte> key, byte[]? former, byte[]? value);
}
