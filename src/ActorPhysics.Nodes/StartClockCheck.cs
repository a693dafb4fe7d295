using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Protocol.Line.Log;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Nodes;

/// <summary>
/// A group's only voter elects itself without hearing another clock, so a node that starts with a wrong one would expire that group's data.
/// This asks the other nodes for the time, and holds such replicas back meanwhile. See docs/design/time.md. Used on the loop.
/// </summary>
internal sealed partial class StartClockCheck(NodeCore node) : ITimerTarget
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);

    // The other nodes may be down for good, or may be started only once this one is ready.
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(10);

    private readonly Queue<(ReplicaActor Replica, MonotonicTime? Since)> _held = [];

    // Null until the first replica that is its group's only voter.
    private MonotonicTime? _waitsUntil;
    private bool _isDone;

    /// <summary>Starts a recovered replica, at once unless it must wait for another clock.</summary>
    /// <param name="since">See <see cref="NodeCore.Start"/>.</param>
    public void Start(ReplicaActor replica, MonotonicTime? since)
    {
        if (!IsOnlyVoter(replica) || IsDone())
        {
            replica.Start(since);
            return;
        }

        if (_waitsUntil is null)
        {
            _waitsUntil = node.Loop.Now + LongestWait;
            AskPeers();
        }

        if (node.Loop.Now < _waitsUntil && WouldSkipTime(replica))
        {
            _held.Enqueue((replica, since));
        }
        else
        {
            replica.Start(since);
        }
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        if (IsDone())
        {
            StartHeld();
            return;
        }

        if (_held.Count > 0 && node.Loop.Now >= _waitsUntil)
        {
            LogUnchecked(node.Logger, _held.Count);
            StartHeld();
        }

        AskPeers();
    }

    private static bool IsOnlyVoter(ReplicaActor replica) => replica.Configurations.Newest.Quorums.Members is [var only] && only == replica.Replica;

    /// <summary>The state has the time of its snapshot, because the replica has applied nothing yet.</summary>
    private static LogTime LastTimeOf(ReplicaActor replica)
    {
        HistoryLog log = replica.Engine.Log;
        for (LogIndex index = log.End; log.Holds(index) && !log.NeedsLoad(index); index = index.Previous)
        {
            if (log[index] is CommandEntry entry)
            {
                return entry.Time;
            }
        }

        return replica.Engine.State.Time;
    }

    private bool WouldSkipTime(ReplicaActor replica) =>
        replica.Boundaries.Appended > LogIndex.Zero && TransactionLimits.IsAhead(node.Clock.WallTime, LastTimeOf(replica));

    private bool IsDone()
    {
        _isDone = _isDone || node.Clock.Verdict.HasPeers;
        return _isDone || !node.Directory.Others.Any();
    }

    private void AskPeers()
    {
        foreach (NodeId peer in node.Directory.Others.Where(node.Ports.Network.IsConnected))
        {
            node.ClockWatch.Measure(peer);
        }

        node.Loop.SetTimer(node.Loop.Now + Interval, this, tag: 0);
    }

    private void StartHeld()
    {
        _waitsUntil = node.Loop.Now;
        while (_held.TryDequeue(out (ReplicaActor Replica, MonotonicTime? Since) held))
        {
            if (!node.IsStopping && !held.Replica.IsStopped && node.Replicas.ActorOf(held.Replica.Group) == held.Replica)
            {
                held.Replica.Start(held.Since);
            }
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "No other node has told its time, so {Groups} group(s) with one copy go by this node's clock")]
    private static partial void LogUnchecked(ILogger logger, int groups);
}
