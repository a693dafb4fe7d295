using System.Diagnostics.Metrics;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Fitness;
using ActorPhysics.Core.Time;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Monitoring;

/// <summary>Gauges of a node's replicas. A scraper observes them on its own thread, so it waits for a sample that is taken on the loop.</summary>
internal sealed class NodeGauges(NodeCore node)
{
    // The gauges of one scrape share a sample.
    private static readonly TimeSpan MaxAge = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private Task<NodeSample>? _samples;
    private long _sampledAt;

    private long? MaxStateBytes => node.Options.Quota.MaxStateBytes;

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
        QueueGauges.AddTo(meter, () => ReadNode()?.Queues);
        Add("diverged", "{replica}", "Replicas whose state differs from their peers', or whose results differed from the log's.", Enumerable.Sum, sample => sample.DivergedSeconds is null ? 0 : 1);
        Add("diverged.age", "s", "How long ago that was first seen.", Enumerable.Max, sample => sample.DivergedSeconds ?? 0);
        Add("warnings", "{warning}", "Mistakes of the application that degrade a replica's health.", Enumerable.Sum, sample => sample.Status.Warnings.Length);
        Add("quota.reached", "{replica}", "Replicas that refuse growth when they lead.", Enumerable.Sum, sample => sample.Status.QuotaReached.Length > 0 ? 1 : 0);
        meter.CreateObservableGauge("actorphysics.quota.room", QuotaRoom, "By", "What is left until each quota.");
        meter.CreateObservableGauge("actorphysics.quota.limit", () => Quotas(node.Capacity.MaxMemoryBytes, MaxStateBytes, disk: null), "By", "The quotas of memory, and of each group's state.");
        meter.CreateObservableGauge("actorphysics.consumer.lag", ConsumerLag, "{event}", "On a leader, how far a named consumer is behind in its slowest stream.");
        meter.CreateObservableGauge("actorphysics.direct_link.up", DirectLinks, "{link}", "1 while the direct link with a peer is connected, 0 while Akka.Remote replaces it.");
        meter.CreateObservableGauge("actorphysics.unfit", Unfitness, "{level}", "For each reason: 1 if it makes the node slow, 2 if stalled.");
        AddOfNode("health", "{level}", "0 is healthy, 1 degraded, and 2 not ready.", sample => (int)sample.Health);
        AddOfNode("clock.offset", "s", "How far the node's wall clock is ahead of the majority's.", _ => node.Clock.Verdict.ReportedLeadMs / 1000.0);
        AddOfNode("certificate.expiry", "s", "The time until a certificate of the node's chain expires.", sample => sample.CertificateLeft?.TotalSeconds);
        AddOfNode("backup.timestamp", "s", "The Unix time of the last backup since the node started.", sample => sample.LastBackup?.UnixMilliseconds / 1000);
        AddOfNode("archive.age", "s", "The age of the last restore point of continuous backup.", sample => sample.ArchiveAge?.TotalSeconds);
        meter.CreateObservableGauge("actorphysics.disk.available", DiskAvailable, "By", "Free space on the volume of the node's data.");
        meter.CreateObservableGauge("actorphysics.memory.used", () => Environment.WorkingSet, "By", "The working set of the process.");
        meter.CreateObservableGauge("actorphysics.memory.limit", () => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes, "By", "The memory that the heap may take.");

        void Add(string name, string unit, string description, Func<IEnumerable<double>, double> total, Func<Sample, double> value) =>
            meter.CreateObservableGauge($"actorphysics.{name}", () => Measure(Read(), total, value), unit, description);

        void AddOfNode(string name, string unit, string description, Func<NodeSample, double?> value) => meter.CreateObservableGauge(
            $"actorphysics.{name}", IEnumerable<Measurement<double>> () => ReadNode() is { } sample && value(sample) is { } known ? [new(known)] : [], unit, description);
    }

    private static IEnumerable<Measurement<long>> Boundaries(Sample sample)
    {
        ReplicaStatus at = sample.Own;
        (string Name, LogIndex Index)[] frontiers =
            [("E", at.Appended), ("D", at.Durable), ("A", at.Applied), ("C", at.Committed), ("T", at.TrimmedThrough), ("S", at.StableRead)];
        return frontiers.Select(frontier => new Measurement<long>((long)frontier.Index.Value, sample.Tag, new KeyValuePair<string, object?>("frontier", frontier.Name)));
    }

    private static IEnumerable<Measurement<long>> Quotas(long memory, long? state, long? disk) =>
        from quota in new (string Name, long? Bytes)[] { ("memory", memory), ("state", state), ("disk", disk) }
        where quota.Bytes is not null
        select new Measurement<long>(Math.Max(0, quota.Bytes.GetValueOrDefault()), new KeyValuePair<string, object?>("quota", quota.Name));

    private IEnumerable<Measurement<long>> QuotaRoom() => ReadNode() is not { } sample ? [] : Quotas(
        node.Capacity.Reading.MemoryRoomBytes,
        MaxStateBytes - sample.Replicas.Where(replica => replica.Status.Group != node.Options.Config.Group).Max(replica => (long?)replica.Status.StateBytes),
        node.Capacity.Reading.DiskRoomBytes);

    private IEnumerable<Measurement<int>> Unfitness()
    {
        FitnessVerdict verdict = node.Fitness.VerdictFromOutside;
        return Enum.GetValues<Delay>().Select(reason => new Measurement<int>(
            reason == verdict.Cause ? (int)verdict.Level : 0,
            new KeyValuePair<string, object?>("reason", reason.ToString().ToLowerInvariant())));
    }

    private IEnumerable<Measurement<double>> DirectLinks() =>
        (ReadNode()?.DirectLinks ?? []).Select(link => new Measurement<double>(link.IsUp ? 1 : 0, new KeyValuePair<string, object?>("peer", $"{link.Peer.Value}")));

    // Streams are too many for a label.
    private IEnumerable<Measurement<long>> ConsumerLag() => (ReadNode()?.Consumers ?? []).GroupBy(lag => (lag.Space, lag.Consumer), lag => lag.Events).Select(lags =>
        new Measurement<long>(lags.Max(), new KeyValuePair<string, object?>("space", lags.Key.Space), new KeyValuePair<string, object?>("consumer", lags.Key.Consumer)));

    private IEnumerable<Measurement<double>> Measure(Sample[] samples, Func<IEnumerable<double>, double> total, Func<Sample, double> value) =>
        node.Options.Metrics.PerGroup || samples.Length == 0
            ? samples.Select(sample => new Measurement<double>(value(sample), sample.Tag))
            : [new Measurement<double>(total(samples.Select(value)))];

    private IEnumerable<Measurement<long>> DiskAvailable() =>
        node.Ports.DataFolder is { } folder && Directory.Exists(folder) ? [new(new DriveInfo(Path.GetFullPath(folder)).AvailableFreeSpace)] : [];

    private Sample[] Read() => ReadNode()?.Replicas ?? [];

    /// <summary>Null while the loop does not answer: a gap says more than a stale value.</summary>
    private NodeSample? ReadNode()
    {
        if (node.Loop.IsCurrent)
        {
            return Take();
        }

        lock (_gate)
        {
            if (_samples is null || (_samples.IsCompleted && node.Ports.Time.GetElapsedTime(_sampledAt) > MaxAge))
            {
                var call = new LoopInvocation<NodeSample>(Take);
                node.Loop.Post(call);
                _samples = call.Task;
                Task.WaitAny([_samples], MaxWait);
                _sampledAt = node.Ports.Time.GetTimestamp();
            }

            return _samples.IsCompletedSuccessfully ? _samples.Result : null;
        }
    }

    private NodeSample Take() => new(
        QueueGauges.Sample(node),
        SampleReplicas(),
        Health.OfNode(node.Status.Read()).Level,
        ConsumerLags.Read(node),
        node.Evidence.Certificate?.Left,
        node.Backups.LastCompleted,
        [.. node.Ports.Network.DirectLinks],
        node.Archive?.Age);

    private Sample[] SampleReplicas() =>
    [
        .. from replica in node.AllReplicas()
           let status = replica.Status(asked: default)
           where status is { Replicas: [{ Role: not ReplicaRole.Retired }, ..] }
           let oldest = replica.Oldest
           select new Sample(status, replica.NeedsLeader, SecondsSince(oldest.Effect), SecondsSince(oldest.Divergence)),
    ];

    private double? SecondsSince(LogTime? time) => time is { } since ? Math.Max(0, (double)node.Clock.WallTime.UnixMilliseconds - since.UnixMilliseconds) / 1000 : null;

    private sealed record NodeSample(
        QueueGauges Queues,
        Sample[] Replicas,
        HealthLevel Health,
        List<ConsumerLag> Consumers,
        TimeSpan? CertificateLeft,
        LogTime? LastBackup,
        (NodeId Peer, bool IsUp)[] DirectLinks,
        TimeSpan? ArchiveAge);

    private sealed record Sample(GroupStatus Status, bool NeedsLeader, double? OutboxAgeSeconds, double? DivergedSeconds)
    {
        public KeyValuePair<string, object?> Tag => new("group", Status.Name);

        public ReplicaStatus Own => Status.Replicas[0];

        public bool IsStopped => Own is { Role: ReplicaRole.Stopped } or { StoppedBecause.Length: > 0 };
    }
}
