using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Protocol.Fitness;

namespace ActorPhysics.Nodes.Fitness;

/// <summary>Takes a node's own readings, once for each review. Used on the loop.</summary>
internal sealed class FitnessMeter(NodeCore node)
{
    private const int IdleReviewsPerDiskProbe = 8;

    private MonotonicTime? _readAt;
    private TimeSpan _paused = node.Ports.Sensors.Paused;
    private Probe? _disk;
    private Probe? _pool;
    private TimeSpan _poolWait;
    private int _idleReviews;

    private INodeSensors Sensors => node.Ports.Sensors;

    public FitnessReading Read()
    {
        int sync = 0, read = 0, apply = 0;
        foreach (ReplicaActor replica in node.Replicas.Actors.Where(replica => !replica.IsStopped))
        {
            (int Sync, int Read, int Apply) waits = replica.Waits.Sample();
            sync = Math.Max(sync, waits.Sync);
            read = Math.Max(read, waits.Read);
            apply = Math.Max(apply, waits.Apply);
        }

        TimeSpan? quickestSync = QuickestSync();
        TimeSpan paused = Sensors.Paused;
        var reading = new FitnessReading(node.Loop.Now.Since(_readAt ?? node.Loop.Now))
        {
            Paused = paused - _paused,
            QuickestSync = quickestSync,
            OpenSync = FitnessJudge.Interval * Math.Max(sync, _disk?.Reviews ?? 0),
            OpenRead = FitnessJudge.Interval * read,
            OpenApply = FitnessJudge.Interval * apply,
            PoolWait = PoolWait(),
        };
        _readAt = node.Loop.Now;
        _paused = paused;
        return reading;
    }

    /// <summary>Probes the disk while the journal ends no write, or an idle node would not notice that it hangs.</summary>
    private TimeSpan? QuickestSync()
    {
        TimeSpan? written = node.Evidence.Journal.TakeQuickest();
        TimeSpan? probed = _disk?.Review();
        _disk = probed is null ? _disk : null;
        _idleReviews = (written ?? probed) is null ? _idleReviews + 1 : 0;
        if (_disk is null && _idleReviews >= IdleReviewsPerDiskProbe && !node.Ports.Replicas.IsVolatile)
        {
            var probe = new Probe(node.Ports.Time);
            _disk = Sensors.TryProbeDisk(node.Ports.DataFolder, probe.End) ? probe : null;
        }

        return written ?? probed;
    }

    private TimeSpan PoolWait()
    {
        TimeSpan? took = _pool?.Review();
        if (_pool is not null && took is null)
        {
            TimeSpan age = FitnessJudge.Interval * _pool.Reviews;
            return age > _poolWait ? age : _poolWait;
        }

        _poolWait = took ?? TimeSpan.Zero;
        _pool = new Probe(node.Ports.Time);
        Sensors.ProbePool(_pool.End);
        return _poolWait;
    }

    private sealed class Probe(TimeProvider time)
    {
        private readonly long _began = time.GetTimestamp();
        private long _tookTicks = -1;

        public int Reviews { get; private set; }

        /// <summary>Called on any thread.</summary>
        public void End() => Volatile.Write(ref _tookTicks, Math.Max(0, time.GetElapsedTime(_began).Ticks));

        /// <summary>How long it took; null while it runs.</summary>
        public TimeSpan? Review()
        {
            Reviews++;
            return Volatile.Read(ref _tookTicks) is >= 0 and var ticks ? TimeSpan.FromTicks(ticks) : null;
        }
    }
}
