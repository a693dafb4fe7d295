using System.Diagnostics.CodeAnalysis;
using System.Text;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Formats;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Steps;
using ActorPhysics.Entities.Server.Scheduling.Limits;
using ActorPhysics.Machines;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Testing;

/// <summary>
/// Finds what a single node owes by now, and wakes whoever would notice a jump of the clock only within a second. It sees all groups in one turn of
/// the node's only loop, and an item leaves its lane only after what follows from it is committed. So no work can slip between two groups.
/// </summary>
[Experimental("APINTERNAL")]
public sealed class OwedWorkSurvey
{
    private const int MaxLanesOfQueue = 32;

    private readonly NodeCore _node;
    private readonly Action<EffectId> _endAtDeadline;
    private readonly IReadOnlyDictionary<EffectId, DateTimeOffset> _hung;
    private readonly LogTime _logTime;
    private readonly ulong _handlerTimeMs;
    private readonly List<string> _owed = [];

    private OwedWorkSurvey(NodeCore node, Action<EffectId> endAtDeadline, IReadOnlyDictionary<EffectId, DateTimeOffset> hung)
    {
        _node = node;
        _endAtDeadline = endAtDeadline;
        _hung = hung;
        _logTime = node.Clock.WallTime;
        _handlerTimeMs = node.Clock.OwnWallTime.UnixMilliseconds;
    }

    /// <summary>One sentence for each item. Of a long queue only the first are listed.</summary>
    public IReadOnlyList<string> Owed => _owed;

    /// <summary>Changes whenever an entity comes to owe something.</summary>
    public long Revision { get; private set; }

    /// <summary>The first later time at which something falls due, in Unix milliseconds.</summary>
    public ulong NextDue { get; private set; } = EntityRequests.MaxTime;

    /// <summary>Call it on the node's loop.</summary>
    /// <param name="hung">The calls that count as waiting for a later time, each with that time.</param>
    public static OwedWorkSurvey Take(NodeCore node, Action<EffectId> endAtDeadline, IReadOnlyDictionary<EffectId, DateTimeOffset> hung)
    {
        var survey = new OwedWorkSurvey(node, endAtDeadline, hung);
        foreach (HostedGroup group in node.Replicas.All.Where(group => group.RetiredBecause is null))
        {
            survey.AddGroup(group);
        }

        IEnumerable<ScheduleDeclaration> undeclared = (node.Entities as EntityRuntime)?.Schedules.Where(schedule => !schedule.IsDone) ?? [];
        survey._owed.AddRange(undeclared.Select(schedule => $"The schedule '{schedule.Name}' is not declared yet."));
        return survey;
    }

    private static string Describe(ByteString lane, OwedItem item)
    {
        string owner = Encoding.UTF8.GetString(EntityKeys.EntityOf(lane.Span));
        return item.Queue switch
        {
            OwedQueues.Timers => $"The timer '{item.Call.Origin?.Timer}' of {owner} is not handled yet.",
            OwedQueues.Messages => $"{item.Call.Message.Name} from {owner} to {item.Call.Key.ToStringUtf8()} is not handled yet.",
            _ => $"The call from {owner} to '{item.Queue}' has not ended ({item.Call.Message.Name}).",
        };
    }

    private static IEnumerable<(ByteString Key, LaneRow Row)> LanesOf(EntityTables tables, string queue, LaneState state) =>
        OwedListing.ReadLanes(tables, queue, state).Select(key => (key, tables.Lanes.Find(key.Span)!));

    private void AddGroup(HostedGroup group)
    {
        if (group.Leading is not { } replica)
        {
            _owed.Add($"The group '{group.Name}' does not serve: {group.StoppedBecause ?? group.Actor?.HaltReason ?? "it has no leader"}");
            return;
        }

        if (replica.Boundaries.Applied < replica.Boundaries.Appended)
        {
            _owed.Add($"The group '{group.Name}' has not applied its whole log.");
        }

        _owed.AddRange(replica.Transactions?.Prepared.Select(part => $"The transaction {part.Id.Transaction} has not ended.") ?? []);
        _owed.AddRange(replica.Outbox.Pending.Values.Select(owed => owed.Effect)
            .Where(effect => !replica.Outbox.Paused.Contains(OwedQueues.Of(effect)))
            .Take(MaxLanesOfQueue)
            .Select(effect => $"The effect {effect.Id} of '{group.Name}' has not reached '{effect.Destination}'."));
        NoteDue((replica.Engine.State.Machine as ITimedMachine)?.NextDue.UnixMilliseconds ?? 0);
        if (replica.Engine.State.Machine is ITimedMachine timed && timed.NextDue <= _logTime)
        {
            _owed.Add($"A timer or deadline of '{group.Name}' is due.");
            replica.Wake();
        }

        if (replica.Engine.State.Machine is EntityMachine machine)
        {
            Revision += machine.OwedRevision;
            foreach (QueueRow queue in machine.Tables.Queues.Rows.Where(queue => queue.Pending > 0 && !replica.Outbox.Paused.Contains(queue.Name)))
            {
                AddQueue(replica, machine.Tables, queue.Name);
            }
        }
    }

    private void AddQueue(ReplicaActor replica, EntityTables tables, string queue)
    {
        var runtime = (EntityRuntime)_node.Entities!;
        HashSet<EffectId> hung = FindHung(runtime.CallsOf(replica), queue);
        int startable = hung.Count < _node.Policies.Of(queue).MostInFlight ? MaxLanesOfQueue : 0;
        IEnumerable<(ByteString Key, LaneRow Row)> waiting =
            Lanes(LaneState.Waiting).Where(lane => !SteeringFeature.IsPaused(tables, EntityKeys.EntityOf(lane.Key.Span)));
        NoteDue(waiting.Select(lane => lane.Row.Rank).FirstOrDefault());
        IEnumerable<(ByteString, LaneRow)> due = Lanes(LaneState.Ending)
            .Concat(Lanes(LaneState.Running))
            .Concat(Lanes(LaneState.Ready).Take(startable))
            .Concat(Lanes(LaneState.Admitted).Take(startable))
            .Concat(AboutToAsk(tables, queue).Take(MaxLanesOfQueue))
            .Concat(waiting.Where(lane => IsRetryDue(lane.Row) || IsOnlyPostponed(tables, lane.Row)).Take(startable));
        var hastened = new Settlements();
        foreach ((ByteString key, LaneRow lane) in due)
        {
            _owed.Add(Describe(key, lane.Head));
            if (lane.Head.Ending == Ending.Deadline)
            {
                _endAtDeadline(EffectIds.Decode(lane.Head.Id));
            }
            else if (lane.State == LaneState.Waiting && IsRetryDue(lane))
            {
                runtime.WakeScheduler(replica);
            }
            else if (lane.State == LaneState.Waiting)
            {
                hastened.Rows.Add(new Settlement { Lane = key, Number = lane.Head.Number, Kind = SettlementKind.Retry });
            }
        }

        if (hastened.Rows.Count > 0)
        {
            runtime.TellShard(replica.Group, CommandKind.SettleOwed, EntityRequests.Encode(hastened), static _ => { });
        }

        IEnumerable<(ByteString Key, LaneRow Row)> Lanes(LaneState state) => LanesOf(tables, queue, state)
            .Where(lane => lane.Row.Head.Ending == Ending.Deadline || !hung.Contains(EffectIds.Decode(lane.Row.Head.Id)));
    }

    /// <summary>Any other parked call waits for a running one or for a message, which are listed themselves.</summary>
    private IEnumerable<(ByteString Key, LaneRow Row)> AboutToAsk(EntityTables tables, string queue)
    {
        int? limit = _node.Policies.Of(queue).MaxRunningPerKey;
        byte[]? from = OwedKeys.IndexPrefix(queue, LaneState.Parked);
        while (ParkedReader.NextGate(tables, queue, ref from) is { } gate)
        {
            foreach ((ByteString Key, LaneRow Row) lane in ParkedReader.FirstLanes(tables, queue, gate))
            {
                if (lane.Row.Ticket is not { } ticket || ticket.Limit != limit)
                {
                    yield return lane;
                }
            }
        }
    }

    private HashSet<EffectId> FindHung(IShardCalls calls, string queue)
    {
        HashSet<EffectId> found = [];
        foreach (ListedAttempt call in _hung.Count == 0 ? [] : calls.ListRunning(owner: "", most: int.MaxValue))
        {
            if (call.Destination == queue && _hung.TryGetValue(call.Id, out DateTimeOffset stop))
            {
                found.Add(call.Id);
                NoteDue((ulong)stop.ToUnixTimeMilliseconds());
            }
        }

        return found;
    }

    private void NoteDue(ulong time) => NextDue = time > _handlerTimeMs ? Math.Min(NextDue, time) : NextDue;

    private bool IsRetryDue(LaneRow lane) => lane.Rank <= _logTime.UnixMilliseconds;

    /// <summary>
    /// It has not failed, but gave way to others, as behind a slow handler. Its pause would never end on a clock that stands still. An expiry that
    /// waits for a dead timer has no such end, nor has a step's answer behind a wait that ended earlier.
    /// </summary>
    private bool IsOnlyPostponed(EntityTables tables, LaneRow lane) =>
        lane.Head is { Attempts: 0, LastFailure: "" } && lane.Head.Call.NotBefore <= _handlerTimeMs && lane.Rank != EntityRequests.MaxTime
        && !(StepsFeature.IsAnswer(lane.Head) && FollowsOtherWait(StepsFeature.Read(tables, lane.Head.Call.Key), lane.Head))
        && !(StepsFeature.IsAnswer(lane.Head) && StepLinks.HasWonFanOut(tables, lane.Head.Call.Key));

    private bool FollowsOtherWait(WaitEnds ends, OwedItem answer) => ends.HasCheckSetAt
        || (ends.HasDelayDue && ends.DelayDue <= _logTime.UnixMilliseconds)
        || (ends.Answers is [var first, ..] && first.Tag != answer.Call.Message.StepTag);
}
