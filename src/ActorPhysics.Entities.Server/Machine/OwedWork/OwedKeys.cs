using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.OwedWork;

/// <summary>The store keys of owed work. Each names the entity that owes it, and so moves with that entity.</summary>
internal static class OwedKeys
{
    private const int PrefixBytes = 1 + sizeof(ulong) + 1;

    /// <summary>
    /// An entity has one lane for its timers, one for each entity or destination that it sends to, and one for each unordered item.
    /// </summary>
    public static byte[] Lane(ReadOnlySpan<byte> entity, OwedItem item) => item switch
    {
        _ when LetterOrder.IsRequeuedInOrder(item) => RequeuedTimerLane(entity),
        { IsUnordered: true } => EntityKeys.Owned(EntityTable.Lanes, entity, [(byte)'u', .. Number(item.Number)]),
        { Queue: OwedQueues.Timers } => TimerLane(entity),
        { Queue: OwedQueues.Messages } => MessageLane(entity, item.Call.Key.Span),
        _ => EntityKeys.Owned(EntityTable.Lanes, entity, [(byte)'c', .. Hash(item.Queue)]),
    };

    public static byte[] MessageLane(ReadOnlySpan<byte> entity, ReadOnlySpan<byte> receiver) =>
        EntityKeys.Owned(EntityTable.Lanes, entity, [(byte)'m', .. receiver]);

    public static byte[] TimerLane(ReadOnlySpan<byte> entity) => EntityKeys.Owned(EntityTable.Lanes, entity, "t"u8);

    /// <summary>Requeued firings cannot wait in the lane of the timers, where an expiry may wait for them.</summary>
    public static byte[] RequeuedTimerLane(ReadOnlySpan<byte> entity) => EntityKeys.Owned(EntityTable.Lanes, entity, "r"u8);

    /// <summary>The key of the item at a position of a lane, while it is not the head. It is the address of the head too.</summary>
    public static byte[] Item(ReadOnlySpan<byte> lane, ulong position) => [(byte)EntityTable.Followers, .. lane[1..], .. Number(position)];

    public static byte[] LaneOfItem(ReadOnlySpan<byte> item) => [(byte)EntityTable.Lanes, .. item[1..^sizeof(ulong)]];

    public static byte[] IndexPrefix(string queue, LaneState state) => [(byte)EntityTable.QueueIndex, .. Hash(queue), (byte)state];

    public static byte[] IndexEnd(string queue, LaneState state) => IndexPrefix(queue, state + 1);

    public static byte[] Index(ReadOnlySpan<byte> lane, LaneRow row) => row.State == LaneState.Parked
        ? [.. Parked(row.Head.Queue, row.Gate, row.Rank), .. lane[1..]]
        : [.. IndexPrefix(row.Head.Queue, row.State), .. Number(row.Rank), .. lane[1..]];

    public static byte[] Parked(string queue, ulong gate, ulong rank) => [.. IndexPrefix(queue, LaneState.Parked), .. Number(gate), .. Number(rank)];

    /// <summary>What precedes the entity in a key of the queue index: the table, the queue, the state, a parked lane's gate, and the rank.</summary>
    public static int RankedBytesOf(ReadOnlySpan<byte> index) =>
        PrefixBytes + (index[PrefixBytes - 1] == (byte)LaneState.Parked ? sizeof(ulong) : 0) + sizeof(ulong);

    public static ulong GateOf(ReadOnlySpan<byte> parked) => BinaryPrimitives.ReadUInt64BigEndian(parked[PrefixBytes..]);

    public static ulong RankOf(ReadOnlySpan<byte> index) => BinaryPrimitives.ReadUInt64BigEndian(index[(RankedBytesOf(index) - sizeof(ulong))..]);

    public static byte[] LaneOfIndex(ReadOnlySpan<byte> index) => [(byte)EntityTable.Lanes, .. index[RankedBytesOf(index)..]];

    public static byte[] Deadline(ulong time, ReadOnlySpan<byte> item) => [(byte)EntityTable.Deadlines, .. Number(time), .. item[1..]];

    public static byte[] ItemOfDeadline(ReadOnlySpan<byte> deadline) => [(byte)EntityTable.Followers, .. deadline[(1 + sizeof(ulong))..]];

    public static byte[] Name(ReadOnlySpan<byte> entity, string name) =>
        EntityKeys.Owned(EntityTable.NamedCalls, entity, Encoding.UTF8.GetBytes(name));

    public static byte[] Dead(ReadOnlySpan<byte> id, ReadOnlySpan<byte> entity) => [(byte)EntityTable.DeadLetters, .. id, .. entity];

    private static byte[] Hash(string queue) => XxHash64.Hash(Encoding.UTF8.GetBytes(queue));

    private static byte[] Number(ulong number)
    {
        byte[] bytes = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(bytes, number);
        return bytes;
    }
}
