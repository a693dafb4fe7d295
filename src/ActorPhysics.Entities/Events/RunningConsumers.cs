using ActorPhysics.Entities.Calls;
using ActorPhysics.Wire.Protos.Entities;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Entities.Events;

/// <summary>The named consumers and projections of one client. Unless that is a node's own, it reports them to a node. Thread-safe.</summary>
internal sealed class RunningConsumers(EntityCaller caller)
{
    private static readonly TimeSpan ReportPeriod = TimeSpan.FromSeconds(2);

    private readonly Dictionary<ConsumerId, (ConsumerProgress Progress, HashSet<CancellationToken> Runs)> _consumers = [];
    private HashSet<ConsumerId> _started = [];
    private bool _isReporting;

    /// <summary>Null in a program without a host.</summary>
    public ILogger? Logger { get; set; }

    private CancellationToken Closing => caller.Client.GetCore().Closing;

    /// <summary>A consumer stays listed until it is cancelled, so its lag goes on growing after a failure.</summary>
    public ConsumerProgress Add(ConsumerId id, CancellationToken run)
    {
        lock (_consumers)
        {
            _consumers.TryAdd(id, (new ConsumerProgress(id, caller.Clock), []));
            (ConsumerProgress progress, HashSet<CancellationToken> runs) = _consumers[id];
            if (runs.Add(run))
            {
                run.Register(() => Remove(id, run));
            }

            if (caller.IsOfNode)
            {
                _started.Add(id);
            }

            if (!_isReporting && !caller.IsOfNode && !caller.Runtime.IsSimulated)
            {
                _isReporting = true;
                _ = Task.Run(ReportAsync, CancellationToken.None);
            }

            return progress;
        }
    }

    public ConsumerActivity[] Read()
    {
        lock (_consumers)
        {
            return Closing.IsCancellationRequested ? [] : [.. _consumers.Values.Select(consumer => consumer.Progress.Read())];
        }
    }

    /// <summary>Those of a node's own client that have begun since the last call, also if they have ended.</summary>
    public HashSet<ConsumerId> TakeStarted()
    {
        lock (_consumers)
        {
            HashSet<ConsumerId> started = _started;
            _started = [];
            return started;
        }
    }

    private void Remove(ConsumerId id, CancellationToken run)
    {
        lock (_consumers)
        {
            HashSet<CancellationToken> runs = _consumers[id].Runs;
            if (runs.Remove(run) && runs.Count == 0)
            {
                _consumers.Remove(id);
            }
        }
    }

    /// <summary>Its last report is empty, which takes the earlier ones back.</summary>
    private async Task ReportAsync()
    {
        ulong sender = caller.Runtime.NextId() | 1;
        for (bool hasConsumers = true; hasConsumers;)
        {
            var report = new ReadActivity { Sender = sender };
            lock (_consumers)
            {
                report.Consumers.Add(Read());
                hasConsumers = report.Consumers.Count > 0;
                _isReporting = hasConsumers;
            }

            // The cluster may be down.
            await caller.ReportAsync(report).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await Task.Delay(ReportPeriod, Closing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
