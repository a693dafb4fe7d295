using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Limits;
using ActorPhysics.Entities.Server.Machine.Rewinds;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.OwedWork;

/// <summary>
/// The pending timers, messages and calls of a shard, in lanes whose items leave in order. See docs/design/scheduler.md.
/// Invariants: each lane has one row in its queue's index, and a head that is not held leaves only by a settlement or by its own commit.
/// </summary>
internal sealed class Lanes(EntityTables tables)
{
    private const int RowOverheadBytes = 40;
    private const int AveragedItems = 16;

    // Each firing of a cancelled timer would otherwise take a round trip. It decides replicated state, so it cannot change.
    private const int MaxSkippedFirings = 64;

    // What the leader's scheduler has yet to hear of. It decides no state.
    private readonly Dictionary<(string Queue, LaneState State), byte[]> _lowestAdded = [];
    private readonly Dictionary<string, ParkedChanges> _parkedChanges = new(StringComparer.Ordinal);

    /// <summary>Changes whenever a queue's index gets a row. It decides no state.</summary>
    public long Revision { get; private set; }

    /// <summary>About what an item takes in the store, judged by the recent ones. It decides no state.</summary>
    public int BytesPerItem { get; private set; } = 256;

    /// <summary>How often a put-back or one of its queues was released. It decides no state.</summary>
    public long Releases { get; private set; }

    public LaneRow? Find(ReadOnlySpan<byte> lane) => tables.Find(lane, LaneRow.Parser);

    /// <summary>The lowest key that an index has got since the last call; null if it got none.</summary>
    public byte[]? TakeLowestAdded(string queue, LaneState state) => _lowestAdded.Remove((queue, state), out byte[]? key) ? key : null;

    public ParkedChanges ParkedChangesOf(string queue) => _parkedChanges.GetValueOrDefault(queue) ?? (_parkedChanges[queue] = new ParkedChanges());

    /// <summary>Has the leader look at the parked lanes of every gate again.</summary>
    public void NoteHandoff()
    {
        Revision += _parkedChanges.Count;
        _parkedChanges.Clear();
    }

    /// <summary>Has the leader look at the held lanes again.</summary>
    public void NoteRelease()
    {
        Revision++;
        Releases++;
    }

    /// <summary>Queues an item behind the others of its lane.</summary>
    /// <param name="sender">The row of an entity that can open many lanes in the queue. Its items then take turns with those of others.</param>
    public void Add(in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem item, EntityRow? sender = null)
    {
        QueueRow queue = tables.Queues.Change(item.Queue);
        item.Number = tables.Tick(context.Time);
        item.Turn = sender is null ? 0 : NextTurn(sender, queue);
        item.IsAtMostOnce = tables.Catalog.AtMostOnce?.Names.Contains(item.Queue) == true;
        RewindsFeature.NoteQueued(tables, context, entity, item);
        PutBacksFeature.RenewReceipt(tables, entity, item);
        KeptRepeatsFeature.NoteQueued(tables, context, entity, item);
        tables.Queues.Count(item, 1);
        if (context.MachineVersion >= EntityVersions.Release06)
        {
            ShardHeadStarts.ExpectMarks(tables, item.HeadStartMs, context.MachineVersion);
        }

        byte[] key = OwedKeys.Lane(entity, item);
        BytesPerItem += ((2 * key.Length) + item.CalculateSize() + RowOverheadBytes - BytesPerItem) / AveragedItems;
        LaneRow? lane = item.IsUnordered && !LetterOrder.IsRequeuedInOrder(item) ? null : Find(key);
        item.Position = lane?.End ?? 0;
        HeldCalls.HoldIfInDoubt(tables, context, entity, item);
        if (lane is null)
        {
            MakeHead(context, key, new LaneRow { End = 1 }, item);
        }
        else
        {
            lane.End++;
            LaneRuns.Cover(tables, context, key, lane);
            tables.Put(key, lane);
            tables.Put(OwedKeys.Item(key, item.Position), item);
        }

        if (item.Name.Length > 0)
        {
            tables.Store.Put(OwedKeys.Name(entity, item.Name), OwedKeys.Item(key, item.Position));
        }

        if (item.Deadline != 0)
        {
            tables.Deadlines.Add(OwedKeys.Deadline(item.Deadline, OwedKeys.Item(key, item.Position)));
        }
    }

    /// <summary>Removes the head, and gives the next item its turn.</summary>
    public void RemoveHead(in ApplyContext context, ReadOnlySpan<byte> key, LaneRow lane)
    {
        Unrank(key, lane);
        Release(key, lane.Head);
        tables.Queues.Count(lane.Head, -1);
        lane.Gate = 0;

        int skipsLeft = context.MachineVersion >= EntityVersions.Release05 ? MaxSkippedFirings : 0;

        // Cancelled calls leave gaps.
        for (ulong position = lane.Head.Position + 1; position < lane.End; position++)
        {
            byte[] itemKey = OwedKeys.Item(key, position);
            if (tables.Find(itemKey, OwedItem.Parser) is not { } next)
            {
                continue;
            }

            if (skipsLeft-- > 0 && IsCancelledFiring(key, next))
            {
                RemoveFollower(key, next);
                continue;
            }

            tables.Store.Delete(itemKey);
            MakeHead(context, key, lane, next);
            return;
        }

        tables.Store.Delete(key);
    }

    public void RemoveFollower(ReadOnlySpan<byte> lane, OwedItem item)
    {
        tables.Store.Delete(OwedKeys.Item(lane, item.Position));
        Release(lane, item);
        tables.Queues.Count(item, -1);
    }

    /// <summary>Stores a change of a pending item that has no bearing on its turn.</summary>
    public void Replace(ReadOnlySpan<byte> key, OwedItem item)
    {
        LaneRow lane = Find(key)!;
        if (lane.Head.Position == item.Position)
        {
            lane.Head = item;
            tables.Put(key, lane);
        }
        else
        {
            tables.Put(OwedKeys.Item(key, item.Position), item);
        }
    }

    /// <summary>Stores a lane whose head has changed, to be attempted again from a time on unless it runs or is ending.</summary>
    public void Retry(ReadOnlySpan<byte> key, LaneRow lane, ulong time) => Move(key, lane, LaneState.Waiting, time);

    /// <summary>Stores a lane at another place in its queue's index.</summary>
    public void Move(ReadOnlySpan<byte> key, LaneRow lane, LaneState state, ulong rank)
    {
        Unrank(key, lane);
        Rank(key, lane, state, rank);
    }

    /// <summary>Removes an item's name, deadline and hold, so that nothing cancels it any more.</summary>
    public void Release(ReadOnlySpan<byte> lane, OwedItem item)
    {
        HeldCalls.RemoveLetter(tables, lane, item);

        // The name of a call that is ending may belong to a later call by now.
        if (item is { Name.Length: > 0, Ending: Ending.None })
        {
            tables.Store.Delete(OwedKeys.Name(EntityKeys.EntityOf(lane), item.Name));
        }

        if (item.Deadline != 0)
        {
            tables.Store.Delete(OwedKeys.Deadline(item.Deadline, OwedKeys.Item(lane, item.Position)));
        }
    }

    private bool IsCancelledFiring(ReadOnlySpan<byte> lane, OwedItem item) =>
        item.Call.Origin is { TimerToken: not 0 } firing && TimerRows.FindAwaited(tables, EntityKeys.EntityOf(lane), firing) is null;

    /// <summary>Start-time fair queuing (Goyal, Vin and Cheng, 1996), with one turn for each item.</summary>
    private ulong NextTurn(EntityRow sender, QueueRow queue)
    {
        for (int i = sender.Turns.Count - 1; i >= 0; i--)
        {
            LastTurn last = sender.Turns[i];
            if (last.Queue == queue.Name)
            {
                last.Turn = Math.Max(last.Turn, queue.Turn) + 1;
                return last.Turn;
            }

            if (tables.Queues.Find(last.Queue) is null)
            {
                sender.Turns.RemoveAt(i);
            }
        }

        sender.Turns.Add(new LastTurn { Queue = queue.Name, Turn = queue.Turn + 1 });
        return queue.Turn + 1;
    }

    private void MakeHead(in ApplyContext context, ReadOnlySpan<byte> key, LaneRow lane, OwedItem item)
    {
        lane.Head = item;
        item.IsAlwaysLogged = tables.Queues.Change(item.Queue).Parked > 0;

        // Nothing has travelled past a held message, so it ends its run.
        if (item.Position < lane.Run?.End && item.HeldAs.IsEmpty)
        {
            item.SentAt = LaneRuns.SentAtOf(lane.Run, item);
        }
        else
        {
            lane.Group = context.Coordinate.Group.Value;
            lane.ConfigEpoch = context.Coordinate.ConfigEpoch.Value;
            lane.LeaderEpoch = context.Coordinate.LeaderEpoch.Value;
            lane.Index = context.Coordinate.Index.Value;
            item.SentAt = item.SentAt == 0 ? context.Time.UnixMilliseconds : item.SentAt;
            lane.Run = null;
            LaneRuns.Cover(tables, context, key, lane);
        }

        Rank(key, lane, LaneState.Ready, Math.Max(item.Turn, tables.Queues.Change(item.Queue).Turn + 1));
    }

    private void Unrank(ReadOnlySpan<byte> key, LaneRow lane)
    {
        tables.Store.Delete(OwedKeys.Index(key, lane));
        if (lane.State == LaneState.Parked)
        {
            tables.Queues.Change(lane.Head.Queue).Parked--;
            ParkedChangesOf(lane.Head.Queue).Add(lane.Gate);
        }

        // A cancelled call leaves out of turn, and so does a message that travels behind another.
        if (lane is { State: LaneState.Ready, Head.Ending: Ending.None } && !LaneRuns.IsUnderWay(lane))
        {
            QueueRow queue = tables.Queues.Change(lane.Head.Queue);
            queue.Turn = Math.Max(queue.Turn, lane.Rank);
        }
    }

    private void Rank(ReadOnlySpan<byte> key, LaneRow lane, LaneState state, ulong rank)
    {
        (lane.State, lane.Rank) = lane.Head switch
        {
            { Running: not null } => (LaneState.Running, tables.Clock),
            { Ending: not Ending.None } => (LaneState.Ending, tables.Clock),
            { HeldAs.IsEmpty: false } => (LaneState.Waiting, EntityRequests.MaxTime),
            _ => (state, rank),
        };
        tables.Put(key, lane);

        byte[] index = OwedKeys.Index(key, lane);
        tables.Store.Add(index, []);
        Revision++;
        if (lane.State == LaneState.Parked)
        {
            tables.Queues.Change(lane.Head.Queue).Parked++;
            ParkedChangesOf(lane.Head.Queue).Add(lane.Gate, lane.Rank);
        }

        if (!_lowestAdded.TryGetValue((lane.Head.Queue, lane.State), out byte[]? lowest) || index.AsSpan().SequenceCompareTo(lowest) < 0)
        {
            _lowestAdded[(lane.Head.Queue, lane.State)] = index;
        }
    }
}
