using System.Text;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Scheduling.Limits;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Scheduling;

/// <summary>Finds logged attempts in a shard's store, and the others in its leader's memory. See docs/design/scheduler.md.</summary>
/// <param name="claimsOf">By queue. Empty unless this node leads the shard.</param>
internal sealed class ShardCalls(
    EntityTables tables, Func<string, IEnumerable<Attempt>> claimsOf, DestinationPolicies policies, NodeId node, LogTime now) : IShardCalls
{
    private const int SampledLanes = 16;
    private const ulong QuickFailuresMs = 60_000;

    public IReadOnlyList<ListedAttempt> ListRunning(string owner, int most)
    {
        byte[] wanted = Encoding.UTF8.GetBytes(owner);
        IEnumerable<Run> runs = tables.Queues.Rows.Where(queue => !OwedQueues.IsOfEntities(queue.Name))
            .SelectMany(queue => RunsOf(queue.Name, most, lane => owner == "" || EntityKeys.EntityOf(lane.Span).SequenceEqual(wanted)));
        return [.. runs.OrderBy(run => run.Began).Take(most).Select(Describe)];
    }

    public LogTime? FindDelay(QueueStatus queue)
    {
        OutboxPolicy policy = policies.Of(queue.Name);
        HashSet<ByteString> claimed = [.. claimsOf(queue.Name).Select(attempt => attempt.Lane)];
        OwedItem[] retries = Sample(LaneState.Waiting);

        // Retries are not ranked by age, so the first ones do not speak for the others. Under a limit, the oldest call may only wait its turn.
        if (retries.Count(call => HeadSince(call) <= now) == SampledLanes && policy.MaxRunningPerKey is null)
        {
            return queue.Oldest;
        }

        // A rate lets each head of a long lane wait only briefly.
        IEnumerable<LogTime?> delays =
        [
            .. retries.Concat(Sample(LaneState.Ending)).Concat(Sample(LaneState.Admitted)).Select(HeadSince),
            .. Sample(LaneState.Ready).Select(call => policy.RatePerSecond is null ? HeadSince(call) : new LogTime(call.Since)),
            .. SampleParked(queue.Name).Where(call => call.Attempts > 1).Select(HeadSince),
            .. RunsOf(queue.Name, SampledLanes, static _ => true).Select(run => DelayOf(run, policy)),
        ];
        return delays.Where(since => since <= now).Min();

        OwedItem[] Sample(LaneState state) =>
            [.. OwedListing.ReadLanes(tables, queue.Name, state).Where(lane => !claimed.Contains(lane)).Take(SampledLanes).Select(HeadOf)];
    }

    private static LogTime HeadSince(OwedItem call) => new(Math.Max(call.Since, call.SentAt));

    /// <summary>A destination that hangs always has attempts running. One lost attempt, or a few quick failures, do not show that.</summary>
    private static LogTime? DelayOf(Run run, OutboxPolicy policy)
    {
        ulong timeoutMs = (ulong)policy.Timeout.TotalMilliseconds;
        ulong failedForMs = run.Began.MillisecondsSince(HeadSince(run.Call));
        bool keepsFailing = (run.Call.Attempts > 0 && failedForMs >= timeoutMs) || (run.Call.Attempts > 1 && failedForMs >= QuickFailuresMs);

        // Otherwise it is late only once its time is up.
        return keepsFailing ? HeadSince(run.Call) : new LogTime(run.Call.Running?.Deadline ?? (run.Began.UnixMilliseconds + timeoutMs));
    }

    private OwedItem HeadOf(ByteString lane) => tables.Lanes.Find(lane.Span)!.Head;

    /// <summary>The calls that have failed are the oldest of their keys, and so the first at their gates.</summary>
    private List<OwedItem> SampleParked(string queue)
    {
        List<OwedItem> calls = [];
        byte[]? from = OwedKeys.IndexPrefix(queue, LaneState.Parked);
        for (int gates = 0; gates < SampledLanes && ParkedReader.NextGate(tables, queue, ref from) is { } gate; gates++)
        {
            calls.AddRange(ParkedReader.FirstLanes(tables, queue, gate).Select(lane => lane.Row.Head));
        }

        return calls;
    }

    private IEnumerable<Run> RunsOf(string queue, int mostLogged, Func<ByteString, bool> isWanted)
    {
        IEnumerable<Run> logged = OwedListing.ReadLanes(tables, queue, LaneState.Running).Where(isWanted).Take(mostLogged).Select(HeadOf)
            .Select(call => new Run(call, new NodeId(call.Running.Node), call.Running.Number, new LogTime(call.Running.StartedAt)));
        IEnumerable<Run> own = claimsOf(queue).Where(attempt => attempt.Stage == AttemptStage.Running && isWanted(attempt.Lane))
            .Select(attempt => new Run(attempt.Item, node, attempt.Item.Attempts + 1, attempt.BeganAt));
        return logged.UnionBy(own, run => run.Call.Id);
    }

    private ListedAttempt Describe(Run run) => new(
        EffectIds.Decode(run.Call.Id),
        run.Call.Queue,
        run.Call.Call.Key.ToStringUtf8(),
        run.Call.Call.Message.Name,
        run.Node,
        run.Number,
        now.MillisecondsSince(run.Began));

    private sealed record Run(OwedItem Call, NodeId Node, uint Number, LogTime Began);
}
