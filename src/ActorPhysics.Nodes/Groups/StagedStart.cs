using ActorPhysics.Core.Time;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Protocol.Line;

namespace ActorPhysics.Nodes.Groups;

/// <summary>How far a node's start has come.</summary>
/// <param name="Started">Groups whose replica has begun.</param>
/// <param name="Total">Groups that the node holds a replica of.</param>
internal readonly record struct StartProgress(int Started, int Total)
{
    public bool IsDone => Started == Total;
}

/// <summary>
/// Starts a node's replicas in batches, so that thousands of elections do not compete. A replica makes room for the next when it is quiescent (or, without
/// quiescence, knows a leader) or has run out of time. Each group serves as soon as it is ready.
/// </summary>
internal sealed class StagedStart(NodeCore node) : ITimerTarget
{
    private const int ElectionTimeoutsToWait = 8;
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan LogInterval = TimeSpan.FromSeconds(1);

    private readonly List<(HostedGroup Group, MonotonicTime Since)> _starting = [];
    private HostedGroup[] _groups = [];
    private int _started;
    private MonotonicTime? _since;
    private MonotonicTime _beganAt;
    private MonotonicTime _loggedAt;

    public StartProgress Progress => new(_started, _groups.Length);

    /// <param name="since">See <see cref="NodeCore.Start"/>.</param>
    public void Begin(MonotonicTime? since)
    {
        (_groups, _since) = ([.. node.Replicas.All], since);
        Array.ForEach(_groups, group => group.IsResident = true);
        _beganAt = _loggedAt = node.Loop.Now;
        StartMore();
    }

    public void TimerFired(TimerHandle timer, ulong tag) => StartMore();

    private void StartMore()
    {
        (MonotonicTime now, NodeOptions options) = (node.Loop.Now, node.Options);
        _starting.RemoveAll(each => IsSettled(each.Group) || now.Since(each.Since) >= options.Protocol.ElectionTimeout.Max * ElectionTimeoutsToWait);
        while (_starting.Count < options.Node.StartBatch && _started < _groups.Length)
        {
            HostedGroup group = _groups[_started++];
            if (!node.Foundings.IsStopped(group.Id))
            {
                group.Start(_since);
                _starting.Add((group, now));
            }
        }

        if (_started < _groups.Length && now.Since(_loggedAt) >= LogInterval)
        {
            _loggedAt = now;
            NodeLog.Starting(node.Logger, options.OwnNode.Name, _started, _groups.Length);
        }

        if (_starting.Count > 0)
        {
            node.Loop.SetTimer(now + PollInterval, this, 0);
        }
        else if (_groups.Length > options.Node.StartBatch)
        {
            NodeLog.AllStarted(node.Logger, options.OwnNode.Name, _groups.Length, now.Since(_beganAt).TotalSeconds);
        }
    }

    private bool IsSettled(HostedGroup group) => group.Actor is { } replica
        ? replica.Role == LineRole.Retired || (node.Options.Protocol.Quiescence.Enabled ? replica.IsQuiescent : replica.LeaderNode != default)
        : group.StoppedBecause is not null;
}
