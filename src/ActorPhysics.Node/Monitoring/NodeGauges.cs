using System.Diagnostics.Metrics;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Hosting.Loops;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Monitoring;

/// <summary>Gauges of a node's replicas. A scraper observes them on its own thread, so it waits for a sample that is taken on the loop.</summary>
internal sealed class NodeGauges(NodeCore node)
{
    // The gauges of one scrape share a sample.
    private static readonly TimeSpan MaxAge = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private Task<Sample[]>? _samples;
    private long _sampledAt;

    public void AddTo(Meter meter)
    {
        meter.CreateObservableGauge("actorphysics.boundary", () => Read().Where(sample => sample.NeedsLeader).SelectMany(Boundaries), "{index}", "The frontiers E, D, A, C, T and S of each replica.");
        Add("leaders", "{replica}", "Replicas that lead.", Enumerable.Sum, sample => sample is { IsStopped: false, Own.Role: ReplicaRole.Leader } ? 1 : 0);
        Add("leaderless", "{replica}", "Replicas that are stopped or know no leader.", Enumerable.Sum, sample => sample is { IsStopped: true } or { NeedsLeader: true, Status.LeaderReplica.IsNone: true } ? 1 : 0);
        Add("replication.lag", "{entry}", "On a leader, the entries that its slowest follower lacks.", Enumerable.Max, sample => sample.Status.Replicas.Max(peer => peer.LagEntries));
        Add("disk.used", "By", "The newest snapshot and the retained log.", Enumerable.Sum, sample => sample.Status.SizeBytes);
        Add("outbox.pending", "{effect}", "Effects not yet delivered.", Enumerable.Sum, sample => sample.Status.Activity?.EffectsOwed ?? 0);
        Add("outbox.dead", "{effect}", "Effects that were given up.", Enumerable.Sum, sample => sample.Status.Activity?.DeadLetters ?? 0);
        Add("outbox.age", "s", "The age of the effect that has waited longest.", Enumerable.Max, sample => sample.OutboxAgeSeconds ?? 0);
        Add("diverged", "{replica}", "Replicas whose state differs from their peers', or whose results differed from the log's.", Enumerable.Sum, sample => sample.DivergedSeconds is null ? 0 : 1);
        Add("diverged.age", "s", "How long ago that was first seen.", Enumerable.Max, sample => sample.DivergedSeconds ?? 0);
        Add("warnings", "{warning}", "Mistakes of the application that degrade a replica's health.", Enumerable.Sum, sample => sample.Status.Warnings.Length);
        meter.CreateObservableGauge("actorphysics.disk.available", DiskAvailable, "By", "Free space on the volume of the node's data.");
        meter.CreateObservableGauge("actorphysics.memory.used", () => Environment.WorkingSet, "By", "The working set of the process.");
        meter.CreateObservableGauge("actorphysics.memory.limit", () => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes, "By", "The memory that the heap may take.");

        void Add(string name, string unit, string description, Func<IEnumerable<double>, double> total, Func<Sample, double> value) =>
            meter.CreateObservableGauge($"actorphysics.{name}", () => Measure(Read(), total, value), unit, description);
    }

    private static IEnumerable<Measurement<long>> Boundaries(Sample sample)
    {
        ReplicaStatus at = sample.Own;
        (string Name, LogIndex Index)[] frontiers =
            [("E", at.Appended), ("D", at.Durable), ("A", at.Applied), ("C", at.Committed), ("T", at.TrimmedThrough), ("S", at.StableRead)];
        return frontiers.Select(frontier => new Measurement<long>((long)frontier.Index.Value, sample.Tag, new KeyValuePair<string, object?>("frontier", frontier.Name)));
    }

    private IEnumerable<Measurement<double>> Measure(Sample[] samples, Func<IEnumerable<double>, double> total, Func<Sample, double> value) =>
        node.Options.Metrics.PerGroup || samples.Length == 0
            ? samples.Select(sample => new Measurement<double>(value(sample), sample.Tag))
            : [new Measurement<double>(total(samples.Select(value)))];

    private IEnumerable<Measurement<long>> DiskAvailable() =>
        node.Ports.DataFolder is { } folder && Directory.Exists(folder) ? [new(new DriveInfo(Path.GetFullPath(folder)).AvailableFreeSpace)] : [];

    /// <summary>Empty while the loop does not answer: a gap says more than a stale value.</summary>
    private Sample[] Read()
    {
        if (node.Loop.IsCurrent)
        {
            return Take();
        }

        lock (_gate)
        {
            if (_samples is null || (_samples.IsCompleted && node.Ports.Time.GetElapsedTime(_sampledAt) > MaxAge))
            {
                var call = new LoopInvocation<Sample[]>(Take);
                node.Loop.Post(call);
                _samples = call.Task;
                Task.WaitAny([_samples], MaxWait);
                _sampledAt = node.Ports.Time.GetTimestamp();
            }

            return _samples.IsCompletedSuccessfully ? _samples.Result : [];
        }
    }

    private Sample[] Take() =>
    [
        .. from replica in node.AllReplicas()
           let status = replica.Status(asked: default)
           where status is { Replicas: [{ Role: not ReplicaRole.Retired }, ..] }
           let oldest = replica.Oldest
           select new Sample(status, replica.NeedsLeader, SecondsSince(oldest.Effect), SecondsSince(oldest.Divergence)),
    ];

    private double? SecondsSince(LogTime? time) => time is { } since ? Math.Max(0, (double)node.Clock.WallTime.UnixMilliseconds - since.UnixMilliseconds) / 1000 : null;

    private sealed record Sample(GroupStatus Status, bool NeedsLeader, double? OutboxAgeSeconds, double? DivergedSeconds)
    {
        public KeyValuePair<string, object?> Tag => new("group", Status.Name);

        public ReplicaStatus Own => Status.Replicas[0];

        public bool IsStopped => Own is { Role: ReplicaRole.Stopped } or { StoppedBecause.Length: > 0 };
    }
}
