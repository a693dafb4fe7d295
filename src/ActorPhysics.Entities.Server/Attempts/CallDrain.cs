using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas;

namespace ActorPhysics.Entities.Server.Attempts;

/// <summary>The first step of an orderly stop: no call begins, and those that run end and are stored. Used on the loop.</summary>
internal sealed class CallDrain(NodeCore node, EntityRuntime runtime) : ITimerTarget
{
    private const string Reason = "The attempt was cancelled, because its node stopped and could wait no longer (effects.drain-timeout).";

    private static readonly TimeSpan CheckPeriod = TimeSpan.FromMilliseconds(20);

    // Both count from the end of the drain's time: for deliverers to heed their tokens, and for their ends to be stored.
    private static readonly TimeSpan TimeToReturn = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan TimeToStore = TimeSpan.FromSeconds(4);

    // Nodes that are stopped together get their signals within about this time.
    private static readonly TimeSpan SignalSpread = TimeSpan.FromSeconds(1);

    // The host may stop its other services before the node hands over, and the new calls of its shards must not wait
    // for that.
    private static readonly TimeSpan HandOverPeriod = TimeSpan.FromSeconds(1);

    private readonly TaskCompletionSource _done = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private LeadershipHandover? _handover;
    private MonotonicTime _began;

    public bool HasBegun => _handover is not null;

    /// <summary>Whether the node should lead nothing, because new calls would wait here, and no running one needs its leader.</summary>
    public bool DeclinesLeaders { get; private set; }

    /// <summary>About how many attempts have ends that are not stored yet; 0 only if none has.</summary>
    public int OpenAttempts =>
        Math.Max(runtime.Attempts.Count, Shards.Count(HoldsCalls))
            + (runtime.Caller.WorkBeforeStop.IsCompleted ? 0 : 1);

    private IEnumerable<ReplicaActor> Shards => node.Leaders.Where(leader => runtime.SchedulerOf(leader) is not null);

    public Task RunAsync()
    {
        if (!HasBegun)
        {
            _began = node.Loop.Now;
            _handover = new LeadershipHandover(node.Fitness.Shedding);
            node.Router.Admit(_handover);
            Check();
        }

        return _done.Task;
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        if (_done.Task.IsCompleted)
        {
            HandOverIdleShards();
            node.Loop.SetTimer(node.Loop.Now + HandOverPeriod, this, tag: 0);
        }
        else
        {
            Check();
        }
    }

    private void Check()
    {
        TimeSpan timeout = node.Options.Effects.DrainTimeout;
        TimeSpan overtime = node.Loop.Now.Since(_began) - timeout;
        if (overtime >= TimeSpan.Zero)
        {
            runtime.Attempts.AbortAll(Reason);
        }

        bool isAbandoned = overtime >= TimeToReturn;
        if (isAbandoned)
        {
            runtime.Attempts.AbandonAll(Reason);
        }

        bool?[] needs = timeout == TimeSpan.Zero ? [] : [.. node.Directory.Others.Where(node.Ports.Network.IsConnected).Select(NeedsThisNode)];
        bool mustStay = (isAbandoned ? runtime.Attempts.Count : OpenAttempts) > 0 || needs.Contains(true);
        if (overtime >= TimeToStore || !(mustStay || needs.Contains(null) || _handover!.Pending > 0))
        {
            _done.SetResult();
            node.Loop.SetTimer(node.Loop.Now + HandOverPeriod, this, tag: 0);
            return;
        }

        if (mustStay)
        {
            HandOverIdleShards();
        }

        node.Loop.SetTimer(node.Loop.Now + CheckPeriod, this, tag: 0);
    }

    /// <summary>
    /// A node that stops too needs a quorum to store its results. A call can be repeated and a told message cannot, so
    /// that is also awaited whenever the quorum may go with this node. Null until the peer has answered.
    /// </summary>
    private bool? NeedsThisNode(NodeId peer)
    {
        if (runtime.Attempts.Peers.Read(peer, _began) is not { } activity)
        {
            return null;
        }

        bool mayStopToo = activity.IsStopping || node.Loop.Now.Since(_began) < SignalSpread;
        return (activity.OpenAttempts > 0 && mayStopToo)
            || (activity.HasToldMessages && (mayStopToo || node.Directory.Others.Any(IsLeaving)));
    }

    private bool IsLeaving(NodeId peer) =>
        !node.Ports.Network.IsConnected(peer) || runtime.Attempts.Peers.Read(peer, _began) is { IsStopping: true };

    private void HandOverIdleShards()
    {
        if (!DeclinesLeaders && !Shards.Any(HoldsCalls))
        {
            DeclinesLeaders = true;
            node.Reporter?.Nudge();
        }

        foreach (ReplicaActor leader in Shards.Where(each => !HoldsCalls(each)))
        {
            _handover!.PassOn(leader);
        }
    }

    private bool HoldsCalls(ReplicaActor leader) => runtime.SchedulerOf(leader)!.HoldsCalls;
}
