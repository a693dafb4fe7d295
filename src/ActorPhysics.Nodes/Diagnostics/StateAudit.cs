using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Wire.Requests;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Nodes.Diagnostics;

/// <summary>Compares each new state digest of this node's replicas with their peers'. A difference is logged and shown in the status. Used on the loop.</summary>
internal sealed partial class StateAudit(NodeCore node) : ITimerTarget, IDisposable
{
    private const int TicksPerInterval = 10;
    private const int MaxGroupsPerTick = 64;
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);

    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _gate = new();

    // Not the node's worker: snapshots and the registry must not wait for a large state.
    private BackgroundWorker? _worker;
    private int _hashing;

    private TimeSpan? Interval => node.Options.Snapshots.DigestInterval;

    public void Start()
    {
        if (Interval is { } interval && !_stopping.IsCancellationRequested)
        {
            node.Loop.SetTimer(node.Loop.Now + (interval / TicksPerInterval), this, 0);
        }
    }

    /// <returns>Null if the replica's state is not compared.</returns>
    public ReplicaDigests? Watch(ReplicaActor replica)
    {
        if (Interval is not { } interval || !replica.Engine.State.IsComparable)
        {
            return null;
        }

        var digests = new ReplicaDigests(node, replica, interval);
        replica.Engine.EntryApplied = digests.OnEntryApplied;
        return digests;
    }

    /// <returns>False if the node is stopping.</returns>
    public bool TryRunAside(Action<CancellationToken> work, Action<Exception?> then)
    {
        lock (_gate)
        {
            if (_stopping.IsCancellationRequested)
            {
                return false;
            }

            _hashing++;
            IBackgroundWorker worker = node.Ports.DigestWorker ?? (_worker ??= new BackgroundWorker($"{node.Options.OwnNode.Name}-digests"));
            worker.Start(new BlockingJob(() => work(_stopping.Token), Finish), node.Loop);
            return true;
        }

        void Finish(Exception? fault)
        {
            _hashing--;
            then(fault);
        }
    }

    /// <summary>For the work of <see cref="TryRunAside"/>. All replicas of a group hash at the same time, so clients would feel it.</summary>
    public void Rest() => _worker?.Rest();

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        Start();
        MonotonicTime now = node.Loop.Now;
        IEnumerable<HostedGroup> watched = node.Replicas.All.Where(group => group is { Digests: not null, RetiredBecause: null, Actor.IsStopped: false });
        foreach (HostedGroup group in watched.TakeWhile(_ => _hashing < MaxGroupsPerTick))
        {
            group.Digests!.TakeIfIdle(now);
        }

        foreach (HostedGroup group in watched.Where(group => group.Digests!.CompareAt <= now).OrderBy(group => group.Digests!.CompareAt).Take(MaxGroupsPerTick))
        {
            AskPeers(group, group.Digests!);
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            if (!_stopping.IsCancellationRequested)
            {
                _stopping.Cancel();
                _worker?.Dispose();
                _stopping.Dispose();
            }
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Replica}: the state's digest could not be taken.")]
    internal static partial void LogNoDigest(ILogger logger, Exception fault, string replica);

    // Every replica asks, so the last one to finish a digest sees all the others.
    private void AskPeers(HostedGroup group, ReplicaDigests digests)
    {
        digests.CompareAt = digests.Difference is null ? null : node.Loop.Now + Interval!.Value;
        NodeId[] peers = [.. group.Actor!.Configurations.Newest.Members.Select(member => member.Node).Distinct().Where(peer => peer != node.Id)];
        List<NodeStatus> answers = [node.Status.Read(group.Id, asked: new StatusOperation { WithEvidence = true })];
        int open = peers.Length;
        digests.Difference = open == 0 ? null : digests.Difference;
        foreach (NodeId peer in peers)
        {
            node.Requests.Ask(peer, group.Id, RequestKind.Status, StatusOperation.EvidenceRequest.Span, RequestTimeout, reply =>
            {
                if (reply.IsDone && NodeStatus.TryRead(reply.Result.Span, out NodeStatus? status))
                {
                    answers.Add(status);
                }

                if (--open == 0)
                {
                    Conclude(group, digests, GroupView.AllOf(answers).FirstOrDefault());
                }
            });
        }
    }

    private void Conclude(HostedGroup group, ReplicaDigests digests, GroupView? view)
    {
        // Silent peers prove nothing.
        if (view is not { Replicas.Count: > 1 })
        {
            return;
        }

        StateDifference? found = StateDifference.In(view), known = digests.Difference;
        digests.Difference = found is null ? null : found with { From = known?.From ?? found.From, Since = known?.Since ?? node.Clock.WallTime };
        if (found is not null && known is null)
        {
            LogDiverged(node.Logger, group.Name, digests.Difference!.ToString());
            digests.CompareAt ??= node.Loop.Now + Interval!.Value;
        }

        // The replica that differs must learn of it too, although it was the first to ask.
        if (digests is { MayAskAgain: true, Recent: [.., var newest] } && view.Replicas.Any(peer => peer.Evidence.Digests is not [.., var theirs] || theirs.At < newest.At))
        {
            (digests.MayAskAgain, digests.CompareAt) = (false, digests.CompareAt ?? node.Loop.Now + (Interval!.Value / 4));
        }
    }

    [LoggerMessage(Level = LogLevel.Error, Message = "Group '{Group}': {Divergence}. Run actorphysics diagnose.")]
    private static partial void LogDiverged(ILogger logger, string group, string divergence);
}
