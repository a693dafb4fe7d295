using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Limits;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Scheduling.Limits;

/// <summary>Finds the parked lanes of one queue that should have tickets: the first few of each gate. It never reads those behind them.</summary>
internal sealed class ParkedReader(string queue)
{
    /// <summary>So many lanes of one shard wait at one gate. Each grant lets another ask, so they can still take all places.</summary>
    private const int LanesPerGate = 4;

    private const int MaxFloors = 10_000;

    // By gate: no lane has a lower rank. A scan from there passes none of the deleted keys that the store has yet to compact away.
    private readonly Dictionary<ulong, ulong> _floors = [];

    // Where the walk through all gates goes on; null if none is under way.
    private byte[]? _walk = OwedKeys.IndexPrefix(queue, LaneState.Parked);
    private bool _walksAgain;

    /// <summary>The first gate with parked lanes from a key of the index on. The key then lies behind that gate, or is null at the end.</summary>
    public static ulong? NextGate(EntityTables tables, string queue, ref byte[]? from)
    {
        StoreCursor? row = from is null ? null : tables.Store.Scan(from, OwedKeys.IndexEnd(queue, LaneState.Parked));
        ulong? gate = row?.MoveNextOrPause() == true ? OwedKeys.GateOf(row.Key) : null;
        from = gate is null ? null : OwedKeys.Parked(queue, gate.Value, rank: ulong.MaxValue);
        return gate;
    }

    /// <summary>The lanes of a gate that should have tickets. It may stop early among the rows that a handoff hides.</summary>
    public static IEnumerable<(ByteString Key, LaneRow Row)> FirstLanes(EntityTables tables, string queue, ulong gate)
    {
        StoreCursor row = tables.Store.Scan(OwedKeys.Parked(queue, gate, rank: 0), OwedKeys.Parked(queue, gate, ulong.MaxValue));
        for (int found = 0; found < LanesPerGate && row.MoveNextOrPause() && !row.IsPaused; found++)
        {
            byte[] key = OwedKeys.LaneOfIndex(row.Key);
            yield return (UnsafeByteOperations.UnsafeWrap(key), tables.Lanes.Find(key)!);
        }
    }

    /// <summary>The keys of the first lanes of the next gate that has changed; null if none has.</summary>
    public List<byte[]>? ReadNext(EntityTables tables)
    {
        ParkedChanges changes = tables.Lanes.ParkedChangesOf(queue);
        if (changes.IsIncomplete || _floors.Count >= MaxFloors)
        {
            _walksAgain |= changes.IsIncomplete;
            changes.IsIncomplete = false;
            _floors.Clear();
        }

        if (_walk is null && _walksAgain)
        {
            _walksAgain = false;
            _walk = OwedKeys.IndexPrefix(queue, LaneState.Parked);
        }

        // The walk keeps pace with the changes, so neither starves the other.
        List<byte[]> lanes = [];
        bool isWalking = _walk is not null;
        if (NextGate(tables, queue, ref _walk) is { } reached)
        {
            ReadFirst(tables, reached, lowestAdded: ulong.MaxValue, lanes);
        }

        if (changes.Take() is not var (gate, lowestAdded))
        {
            return isWalking ? lanes : null;
        }

        ReadFirst(tables, gate, lowestAdded, lanes);
        return lanes;
    }

    private void ReadFirst(EntityTables tables, ulong gate, ulong lowestAdded, List<byte[]> lanes)
    {
        ulong floor = Math.Min(_floors.GetValueOrDefault(gate), lowestAdded);
        StoreCursor row = tables.Store.Scan(OwedKeys.Parked(queue, gate, floor), OwedKeys.Parked(queue, gate, ulong.MaxValue));
        _floors[gate] = tables.Clock;
        for (int found = 0; found < LanesPerGate && row.MoveNextOrPause(); found++)
        {
            _floors[gate] = Math.Min(_floors[gate], OwedKeys.RankOf(row.Key));
            if (!row.IsPaused)
            {
                lanes.Add(OwedKeys.LaneOfIndex(row.Key));
                continue;
            }

            // It is among the rows that a handoff hides. A lane that was found brings the next look when it is admitted.
            if (found == 0)
            {
                tables.Lanes.ParkedChangesOf(queue).Add(gate);
            }

            return;
        }
    }
}
