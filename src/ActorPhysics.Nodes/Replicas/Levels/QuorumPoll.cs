using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.Requests;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Replicas.Levels;

/// <summary>
/// One round of a quorum read. It finds the highest durable position in a set of voters that meets every commit quorum. The leader is left out
/// unless the others are too few or too slow, and then answers like any voter.
/// </summary>
internal sealed class QuorumPoll
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LeaderDelay = TimeSpan.FromMilliseconds(50);

    private readonly ReplicaActor _replica;
    private readonly LevelHost _host;
    private readonly Action _ended;
    private readonly GroupConfiguration _configuration;
    private readonly QuorumSystem _quorums;
    private readonly List<string> _troubles = [];
    private MemberSet _answered;
    private ReplicaId _spared;
    private int _open;

    /// <param name="ended">Called once, and never from within the constructor.</param>
    public QuorumPoll(ReplicaActor replica, LevelHost host, Action ended)
    {
        (_replica, _host, _ended) = (replica, host, ended);
        _configuration = AppliedConfiguration;

        // The new half takes part in the commits of a joint configuration and of its successor, which this replica may not have heard of.
        _quorums = _configuration.Quorums.Rule is JointRule joint ? QuorumSystem.Create(joint.New, _configuration.FailureModel) : _configuration.Quorums;
        ReplicaId leader = replica.Engine.Leader;
        if (leader != replica.Replica && _quorums.PositionOf(leader) >= 0 && _quorums.MeetsEveryCommitQuorum(_quorums.SetOf(_quorums.Members.Remove(leader).AsSpan())))
        {
            _spared = leader;
            host.After(LeaderDelay, AskSpared);
        }

        foreach (ReplicaId voter in _quorums.Members.Remove(_spared))
        {
            Ask(voter);
        }
    }

    public bool HasEnded { get; private set; }

    /// <summary>Why too few answered; null otherwise.</summary>
    public string? Failure { get; private set; }

    public LogPosition Highest { get; private set; }

    /// <summary>Whether the replica has applied <see cref="Highest"/>, or an entry of a later epoch, after which it can no longer commit.</summary>
    public bool IsReached => HasEnded && Failure is null && _replica.Engine.State.Applied.Position >= Highest;

    /// <summary>Whether the members have changed, so that other quorums may have committed more.</summary>
    public bool IsOutdated => AppliedConfiguration.Epoch != _configuration.Epoch;

    private GroupConfiguration AppliedConfiguration => _replica.Configurations.InForceAt(_replica.Engine.State.Applied.Index);

    /// <summary>Answers a poll through the replica's reply port, where a host may first check that the replica is not fenced.</summary>
    public static RequestRefusal? Answer(ReplicaActor replica, RequestToken request)
    {
        // Until it meets a leader, a replica cannot tell whether its disk was emptied or put back.
        ReplicaEngine engine = replica.Engine;
        if (engine.Stepper.IsDamaged || !engine.HasKnownLeader || replica.Role == LineRole.Retired)
        {
            return new RequestRefusal(ResponseOutcome.Unavailable, "the replica cannot vouch for its log");
        }

        // A crash-stop group acknowledges entries before they are durable.
        LogIndex acknowledged = replica.Configurations.Newest.FailureModel.Acknowledgement == AcknowledgementMeaning.Durable ? engine.Boundaries.Durable : engine.Log.End;
        LogPosition durable = engine.Log.PositionAt(LogIndex.Max(acknowledged, engine.Boundaries.Committed));
        LogPosition heard = engine.Stepper.LatestCommit?.Frontier ?? default;
        var position = new ReplicaPosition(replica.Replica, replica.Configurations.Newest.Incarnation, TokenRules.LineageOf(replica), heard > durable ? heard : durable);
        engine.Ports.Replies.Served(request, QueryOutcome.Answered, position.Encode(), ConsistencyLevel.None, frontier: default, knownLagEntries: 0, proof: default);
        return null;
    }

    private void Ask(ReplicaId voter)
    {
        _open++;
        NodeId node = _configuration.Members.First(member => member.Replica == voter).Node;
        _host.Requests.Ask(node, _replica.Group, RequestKind.ReadPosition, [], Timeout, answer => OnAnswer(voter, node, answer));
    }

    private void AskSpared()
    {
        if (!HasEnded && !_spared.IsNone)
        {
            Ask(_spared);
            _spared = ReplicaId.None;
        }
    }

    private void OnAnswer(ReplicaId voter, NodeId node, PeerAnswer answer)
    {
        if (HasEnded)
        {
            return;
        }

        _open--;
        if (answer.IsDone && ReplicaPosition.Decode(answer.Result.Span) is { } position && position.Replica == voter
            && position.Incarnation == _configuration.Incarnation && !TokenRules.IsOtherLineage(position.Lineage, _replica))
        {
            _answered = _answered.With(_quorums.PositionOf(voter));
            Highest = position.Durable > Highest ? position.Durable : Highest;
        }
        else
        {
            _troubles.Add($"{node}: {(answer.IsDone ? "another replica lives there" : answer.Detail)}");
            AskSpared();
        }

        bool isEnough = _quorums.MeetsEveryCommitQuorum(_answered);
        if (isEnough || _open == 0)
        {
            (HasEnded, Failure) = (true, isEnough ? null : $"too few voters answered for a quorum read ({string.Join("; ", _troubles)})");
            _ended();
        }
    }
}
