using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Erasures;
using ActorPhysics.Entities.Server.Machine.Progress;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Progress;

/// <summary>What the leader's store says of one entity's calls at one moment.</summary>
/// <param name="TimeMs">The time of day.</param>
/// <param name="ErasedAt">The clock of the entity's last erasure. The calls with lower numbers are from before it.</param>
/// <param name="EndedAttemptsOf">Null if the call is no longer pending.</param>
/// <param name="MayBePending">Takes a <see cref="ReportedCall.Id"/>.</param>
internal sealed record CallsView(
    MonotonicTime Now, ulong TimeMs, ulong ErasedAt, Lazy<CallEnds> Ends, Func<ProgressSource, uint?> EndedAttemptsOf, Func<uint, bool> MayBePending)
{
    private const int MaxSearchedLanes = 256;

    /// <summary>The stamp of the last end. It is never 0, so that no token is empty.</summary>
    public ulong LastEnd => Ends.Value.Rows is [.., var last] ? last.Stamp : 1;

    public static CallsView Of(EntityTables tables, ByteString key, MonotonicTime now, LogTime time)
    {
        ulong erasedAt = Tombstones.ClockOf(tables, key.Span);
        List<ulong>? heads = null;
        var ends = new Lazy<CallEnds>(() => CallEndsFeature.Read(tables, key.Span), isThreadSafe: false);
        return new CallsView(now, time.UnixMilliseconds, erasedAt, ends, EndedAttemptsOf, MayBePending);

        uint? EndedAttemptsOf(ProgressSource call) =>
            tables.Lanes.Find(call.Lane.Span)?.Head is { } head && head.Number == call.Number ? head.Attempts : null;

        bool MayBePending(uint call)
        {
            heads ??= ReadHeads(tables, key);
            return heads.Count == MaxSearchedLanes || heads.Exists(number => number > erasedAt && ReportedCall.IdOf(number) == call);
        }
    }

    private static List<ulong> ReadHeads(EntityTables tables, ByteString key)
    {
        List<ulong> numbers = [];
        byte[] lanes = EntityKeys.Owned(EntityTable.Lanes, key.Span, []);
        for (StoreCursor row = tables.Store.Scan(lanes, KeyBounds.After(lanes)); numbers.Count < MaxSearchedLanes && row.MoveNext();)
        {
            numbers.Add(LaneRow.Parser.ParseFrom(row.Value).Head.Number);
        }

        return numbers;
    }
}
