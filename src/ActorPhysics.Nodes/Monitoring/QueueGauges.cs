using System.Collections.Immutable;
using System.Diagnostics.Metrics;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Nodes.Monitoring;

/// <summary>Gauges by destination, summed over the groups that a node leads. So a sum over the nodes counts each item once.</summary>
internal sealed record QueueGauges(ImmutableArray<QueueStatus> Led, bool IsAnyHeld, LogTime Now)
{
    // A machine that builds the names of destinations from its data must not flood the scraper.
    private const int MaxQueues = 200;

    /// <summary>Call it on the loop. A destination of the node has a series even while nothing is owed to it.</summary>
    public static QueueGauges Sample(NodeCore node)
    {
        BacklogReading[] backlogs = [.. node.Leaders.Select(leader => BacklogReading.Of(node, leader))];
        IEnumerable<QueueStatus> known = node.Destinations.Select(name => new QueueStatus(name, Pending: 0, Dead: 0, Oldest: null)
        {
            IsPaused = backlogs.Any(backlog => backlog.Paused.Contains(name)),
        });
        ImmutableArray<QueueStatus> queues = QueueStatus.Sum(backlogs.SelectMany(backlog => backlog.All).Concat(known));
        return new QueueGauges(
            [.. queues.OrderByDescending(queue => queue.Pending + queue.Dead).Take(MaxQueues)],
            backlogs.Any(backlog => backlog.Paused.ByDefault || backlog.HasOpenPutBack
                || backlog.FindHeld(node.Destinations) is not []),
            node.Clock.WallTime);
    }

    /// <param name="read">Null while the loop does not answer.</param>
    public static void AddTo(Meter meter, Func<QueueGauges?> read)
    {
        Add("pending", "{item}", "Effects, calls, messages or due timers that wait.", (queue, _) => queue.Pending);
        Add("dead", "{item}", "Those that were given up.", (queue, _) => queue.Dead);
        Add("age", "s", "How long the oldest has waited.", (queue, now) => queue.AgeAt(now).TotalSeconds);
        Add("paused", "{queue}", "1 while the queue is paused.", (queue, _) => queue.IsPaused ? 1 : 0);
        meter.CreateObservableGauge(
            "actorphysics.outbox.held",
            IEnumerable<Measurement<double>> () => read() is { } sample ? [new(sample.IsAnyHeld ? 1 : 0)] : [],
            "{node}",
            "1 while a group that the node leads has all its queues paused, or holds calls after a restore.");

        void Add(string name, string unit, string description, Func<QueueStatus, LogTime, double> value) =>
            meter.CreateObservableGauge($"actorphysics.queue.{name}", () => read()?.Measure(value) ?? [], unit, description);
    }

    private IEnumerable<Measurement<double>> Measure(Func<QueueStatus, LogTime, double> value) =>
        Led.Select(queue => new Measurement<double>(value(queue, Now), new KeyValuePair<string, object?>("destination", queue.Name)));
}
