using System.Globalization;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Requests;
using ActorPhysics.Protocol.Clocks;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes;

/// <summary>
/// Measures the clocks of peers while any clock is contradicted, reports a wrong clock, and has an outvoted node give up its leaders.
/// It sends nothing while the clocks agree. Used on the loop.
/// </summary>
internal sealed class ClockWatch(NodeCore node) : ITimerTarget
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    // A slow answer sets no time, but it can still prove that a clock is wrong.
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(10);

    // A handover tries each group only twice.
    private static readonly TimeSpan HandoverLife = TimeSpan.FromSeconds(10);

    private ClockStanding _lastStanding;
    private LogTime _lastTime;
    private string? _trouble;
    private LeadershipHandover? _handover;
    private MonotonicTime _handoverEnd;

    public StartClockCheck StartCheck => field ??= new StartClockCheck(node);

    /// <summary>Whether a measured majority contradicts this node's clock.</summary>
    public bool IsOutvoted { get; private set; }

    public IEnumerable<NodeProblem> Problems => new[] { _trouble, DescribeLogsAhead() }.OfType<string>()
        .Select(trouble => new NodeProblem(trouble, BlocksReadiness: false) { IsOfClock = true });

    private IEnumerable<ReplicaActor> LeadersAhead => node.Leaders.Where(replica => replica.Engine.IsLogTimeAhead);

    /// <summary>Answers <see cref="RequestKind.ReadClock"/>.</summary>
    public static void Answer(NodeCore node, AdminRequests.PendingReply reply, in ClientRequest request)
    {
        if (request.Operation.IsEmpty)
        {
            reply.Answer(ClockReading.Encode(node.Clock.OwnWallTime));
        }
        else
        {
            reply.AnswerMalformed();
        }
    }

    public void Start() => node.Loop.SetTimer(node.Loop.Now + Interval, this, tag: 0);

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        NodeId[] connected = [.. node.Directory.Others.Where(node.Ports.Network.IsConnected)];
        foreach (NodeId peer in node.Clock.Review(connected, node.Directory.Nodes.Length))
        {
            Measure(peer);
        }

        // A new contradiction may rest on old readings, so it counts only if it outlasts a round of measurements.
        ClockVerdict verdict = node.Clock.Verdict;
        bool hasLasted = verdict.Standing == _lastStanding;
        _lastStanding = verdict.Standing;
        if (hasLasted)
        {
            Report(verdict.AwaitsProof ? null : Describe(verdict));
            IsOutvoted = verdict.Standing == ClockStanding.Outvoted && (IsOutvoted || verdict.IsConfirmed);
        }

        if (IsOutvoted && verdict.Standing == ClockStanding.Outvoted && !node.IsStopping)
        {
            GiveUpLeaders();
        }

        // The leader of a quiescent group would not notice that a correction has left its log ahead.
        LogTime now = node.Clock.WallTime;
        if (now < _lastTime)
        {
            foreach (ReplicaActor replica in LeadersAhead)
            {
                replica.Wake();
            }
        }

        _lastTime = now;
        Start();
    }

    public void Measure(NodeId peer)
    {
        MonotonicTime askedAt = node.Clock.Steady;
        node.Requests.AskDirectly(
            peer, default, RequestKind.ReadClock, [], AnswerTimeout, answer => OnAnswer(peer, askedAt, answer), isCounted: false);
    }

    private void OnAnswer(NodeId peer, MonotonicTime askedAt, PeerAnswer answer)
    {
        if (answer.IsDone && ClockReading.TryDecode(answer.Result.Span, out LogTime reading))
        {
            node.Clock.Measure(peer, reading, askedAt);
        }
    }

    private string? Describe(ClockVerdict verdict)
    {
        string seconds = (Math.Abs(verdict.LeadMs) / 1000.0).ToString("0.#", CultureInfo.InvariantCulture);
        string lead = $"{seconds} s {(verdict.LeadMs > 0 ? "ahead of" : "behind")}";
        return verdict.Standing switch
        {
            ClockStanding.Outvoted => $"the clock of {node.Id} is {lead} the majority's, whose time the node uses",
            ClockStanding.Jumped => $"the clock of {node.Id} has jumped {lead} its former time, which the node keeps for up to a minute",
            ClockStanding.Disputed when verdict.Dissenters.Length > 0 =>
                $"the clocks of {node.Id} and {string.Join(", ", verdict.Dissenters)} disagree, and no majority decides",
            ClockStanding.Disputed => $"the clock of {node.Id} is {lead} the time that the node uses, and no majority decides",
            _ => null,
        };
    }

    private string? DescribeLogsAhead() => LeadersAhead.Count() is > 0 and var groups && !node.Clock.Verdict.AwaitsProof
        ? $"{node.Id} leads {groups} group(s) whose log time is ahead of its clock, and has not been set back yet"
        : null;

    private void Report(string? trouble)
    {
        if (trouble is not null && _trouble is null)
        {
            NodeLog.ClockContradicted(node.Logger, trouble);
        }
        else if (trouble is null && _trouble is not null)
        {
            NodeLog.ClockAccepted(node.Logger);
        }

        _trouble = trouble;
    }

    private void GiveUpLeaders()
    {
        if (_handover is null || node.Loop.Now >= _handoverEnd)
        {
            if (_handover is not null)
            {
                node.Router.Forget(_handover);
            }

            _handover = new LeadershipHandover(node.Fitness.Shedding);
            _handoverEnd = node.Loop.Now + HandoverLife;
            node.Router.Admit(_handover);
            node.Reporter?.Nudge();
        }

        foreach (ReplicaActor replica in node.Leaders)
        {
            _handover.PassOn(replica);
        }
    }
}
