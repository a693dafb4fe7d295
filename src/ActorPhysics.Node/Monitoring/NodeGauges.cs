using System.Diagnostics.Metrics;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Core.Boundaries;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Bft;
using ActorPhysics.Hosting.Loops;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Protocol.Line;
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
        meter.CreateObservableGauge("actorphysics.boundary", () => Read().SelectMany(Boundaries), "{index}", "The frontiers E, D, A, C, T and S of each replica.");
        Add("leaders", "{replica}", "Replicas that lead.", Enumerable.Sum, sample => sample.Leads ? 1 : 0);
        Add("leaderless", "{replica}", "Replicas that are stopped or know no leader.", Enumerable.Sum, sample => sample.IsLeaderless ? 1 : 0);
        Add("replication.lag", "{entry}", "On a leader, the entries that its slowest follower lacks.", Enumerable.Max, sample => sample.Lag);
        Add("disk.used", "By", "The newest snapshot and the retained log.", Enumerable.Sum, sample => sample.SizeBytes);
        Add("outbox.pending", "{effect}", "Effects not yet delivered.", Enumerable.Sum, sample => sample.Pending);
        Add("outbox.dead", "{effect}", "Effects that were given up.", Enumerable.Sum, sample => sample.Dead);
        Add("outbox.age", "s", "The age of the effect that has waited longest.", Enumerable.Max, sample => sample.OutboxAgeSeconds);
        Add("diverged", "{replica}", "Replicas whose state differs from their peers', or whose results differed from the log's.", Enumerable.Sum, sample => sample.DivergedSeconds is null ? 0 : 1);
        Add("diverged.age", "s", "How long ago that was first seen.", Enumerable.Max, sample => sample.DivergedSeconds ?? 0);
        Add("warnings", "{warning}", "Mistakes of the application that degrade a replica's health.", Enumerable.Sum, sample => sample.Warnings);
        meter.CreateObservableGauge("actorphysics.disk.available", DiskAvailable, "By", "Free space on the volume of the node's data.");
        meter.CreateObservableGauge("actorphysics.memory.used", () => Environment.WorkingSet, "By", "The working set of the process.");
        meter.CreateObservableGauge("actorphysics.memory.limit", () => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes, "By", "The memory that the heap may take.");

        void Add(string name, string unit, string description, Func<IEnumerable<double>, double> total, Func<Sample, double> value) =>
            meter.CreateObservableGauge($"actorphysics.{name}", () => Measure(Read(), total, value), unit, description);
    }

    private static IEnumerable<Measurement<long>> Boundaries(Sample sample)
    {
        BoundariesView at = sample.Boundaries;
        (string Name, LogIndex Index)[] frontiers =
            [("E", at.Appended), ("D", at.Durable), ("A", at.Applied), ("C", at.Committed), ("T", at.TrimmedThrough.Index), ("S", at.StableRead)];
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

    private Sample[] Take() => [.. node.Replicas.All.Where(group => group is { RetiredBecause: null, Actor: not null }).Select(group => SampleOf(group, group.Actor!)), .. node.Byzantine.Members().Select(SampleOf)];

    private Sample SampleOf(HostedGroup group, ReplicaActor replica)
    {
        double now = node.Clock.WallTime.UnixMilliseconds;
        double oldest = replica.Outbox.Pending.IsEmpty ? now : replica.Outbox.Pending.Values.First().Effect.EmittedAt.UnixMilliseconds;
        (LineStatus status, bool isStopped) = (replica.Status, replica.IsStopped || replica.IsHalted);
        return new Sample(
            new("group", group.Name), status.Boundaries, !isStopped && status.Role == LineRole.Leader, isStopped || status.Leader == ReplicaId.None,
            status.Peers.Select(peer => peer.LagEntries).DefaultIfEmpty().Max(), status.SizeBytes, replica.Outbox.Pending.Count, replica.Outbox.Dead.Count, Math.Max(0, now - oldest) / 1000)
        {
            DivergedSeconds = group.Warnings.DivergedSince(replica) is { } since ? Math.Max(0, now - since.UnixMilliseconds) / 1000 : null,
            Warnings = group.Warnings.Read(replica).Length,
        };
    }

    private Sample SampleOf(HostedBftMember member)
    {
        GroupStatus status = BftReports.StatusOf(node, member, requester: null);
        return new Sample(
            new("group", member.Name), member.Driver?.Boundaries ?? default, status.LeaderNode == node.Id, status.LeaderNode == default,
            status.Replicas.Max(peer => peer.LagEntries), status.SizeBytes, member.Driver?.Executor.State.Outbox.Pending.Count ?? 0, Dead: 0, OutboxAgeSeconds: 0)
        {
            DivergedSeconds = status.Divergence.Length > 0 ? 0 : null,
        };
    }

    private sealed record Sample(
        KeyValuePair<string, object?> Tag, BoundariesView Boundaries, bool Leads, bool IsLeaderless, double Lag, double SizeBytes, int Pending, int Dead, double OutboxAgeSeconds)
    {
        public double? DivergedSeconds { get; init; }
        public int Warnings { get; init; }
    }
}
