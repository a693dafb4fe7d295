using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Wire.Requests;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Nodes.Founding;

/// <summary>
/// Compares this node's foundings with those of the other nodes, and stops the younger ones. It asks only for a reason: a founder has never been
/// heard, or a message or a report of another founding was refused. Used on the loop.
/// </summary>
internal sealed partial class FoundingWatch(NodeCore node) : ITimerTarget
{
    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan SurveyInterval = TimeSpan.FromSeconds(5);

    // The groups in which some founder may never have taken part.
    private readonly SortedSet<GroupId> _incomplete = [.. node.Options.Groups.Where(group => !group.IsByzantine).Select(group => group.Id)];
    private readonly HashSet<(GroupId Group, NodeId Peer)> _rejected = [];
    private MonotonicTime _nextSurvey;
    private int _unanswered;
    private bool _isSurveyWanted;
    private string? _conflict;

    public IEnumerable<NodeProblem> Problems
    {
        get
        {
            string? stopReason = Local.StopReason;
            if ((stopReason ?? _conflict) is { } conflict)
            {
                yield return new NodeProblem(conflict, BlocksReadiness: stopReason is not null) { IsFoundingConflict = true };
            }

            if (_incomplete.Select(node.Replicas.Find).FirstOrDefault(WaitsForAllFounders) is { } group)
            {
                IEnumerable<NodeId> others = AsksOtherNodes(group) ? node.Directory.Others : [];
                string awaited = string.Join(", ", group.Origin.Founding.Members.Select(member => member.Node).Union(others));
                yield return new NodeProblem(
                    $"{node.Id} has no data of group '{group.Name}', which is founded only when all of {awaited} run on empty storage "
                    + "(cluster.needs-all-founders). If one of them has data, start it and run 'actorphysics diagnose'",
                    BlocksReadiness: false);
            }
            else if (_incomplete.Select(node.Replicas.Find).FirstOrDefault(WaitsForConsent) is { } asking)
            {
                yield return new NodeProblem(
                    $"{node.Id} has no data of group '{asking.Name}', and founds it only if no other node has. "
                    + "If its only copy is lost, restore a backup",
                    BlocksReadiness: false);
            }
        }
    }

    private LocalFoundings Local => node.Foundings;

    public void Start()
    {
        Report(Local.StopReason);
        Local.Save();
        node.Loop.SetTimer(node.Loop.Now + Tick, this, tag: 0);
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        Local.Save();
        if (_isSurveyWanted || (node.Loop.Now >= _nextSurvey && (_conflict is not null || MissesFounder())))
        {
            Survey();
        }

        node.Loop.SetTimer(node.Loop.Now + Tick, this, tag: 0);
    }

    /// <summary>A replica here ignores the peer's because of its lineage.</summary>
    public void OnRejected(GroupId group, NodeId peer)
    {
        _rejected.Add((group, peer));
        Survey();
    }

    /// <summary>Asks the other nodes now, or soon after the survey that is under way.</summary>
    public void Survey()
    {
        _isSurveyWanted = _unanswered > 0;
        if (_isSurveyWanted || Local.IsNodeStopped)
        {
            return;
        }

        _nextSurvey = node.Loop.Now + SurveyInterval;
        NodeId[] peers = [.. node.Directory.Others];
        List<FoundingStatus> answers = [];
        _unanswered = peers.Length;
        foreach (NodeId peer in peers)
        {
            node.Requests.Ask(peer, default, RequestKind.Status, default, RequestTimeout, reply =>
            {
                if (reply.IsDone && NodeStatus.TryRead(reply.Result.Span, out NodeStatus? status))
                {
                    answers.AddRange(status.Foundings.IsEmpty ? FoundingsOfEarlierRelease(status) : status.Foundings);
                }

                if (--_unanswered == 0)
                {
                    Compare(answers);
                }
            });
        }
    }

    private static bool WaitsForAllFounders(HostedGroup? group) =>
        group is { Settings.Options.NeedsAllFounders: true, Actor: { Role: LineRole.PreCandidate, Boundaries.Appended.Value: 0 } };

    private bool WaitsForConsent(HostedGroup? group) =>
        group is { Actor: { Role: LineRole.PreCandidate, Boundaries.Appended.Value: 0 } } && AsksOtherNodes(group);

    private bool AsksOtherNodes(HostedGroup group) =>
        FoundingConsent.AsksOtherNodes(group.Origin, node.Options.Cluster);

    /// <summary>Followers need not hear each other, so they leave the question to their leader.</summary>
    private bool MissesFounder()
    {
        FoundingStatus[] own = [.. _incomplete.Where(LeadsOrSeeksLeader).Select(Local.Of).OfType<FoundingStatus>()];
        Array.ForEach(own, founding => NoteHeard(founding, founding.Heard));
        return own.Any(founding => _incomplete.Contains(founding.Group));

        bool LeadsOrSeeksLeader(GroupId group) => node.Replicas.ActorOf(group) is { Role: LineRole.Leader or LineRole.PreCandidate };
    }

    private void NoteHeard(FoundingStatus own, IEnumerable<NodeId> heard)
    {
        if (!own.Founders.Except(heard).Any())
        {
            _incomplete.Remove(own.Group);
        }
    }

    /// <summary>Release 0.3.0 shows its lineage only in the messages of its replicas.</summary>
    private IEnumerable<FoundingStatus> FoundingsOfEarlierRelease(NodeStatus status) => status.Groups
        .Where(group => _rejected.Contains((group.Group, status.Node)))
        .Where(group => group.Replicas.Any(replica => replica is { IsLocal: true, Role: ReplicaRole.PreCandidate, Committed.Value: > 0 }))
        .Select(group => new FoundingStatus(status.Node, group.Group, group.Incarnation, Lineage: 0));

    private void Compare(List<FoundingStatus> answers)
    {
        ILookup<GroupId, FoundingStatus> byGroup = answers.ToLookup(answer => answer.Group);
        List<FoundingStatus> younger = [];
        foreach (FoundingStatus own in Local.All.Where(own => !own.IsStopped && !Local.IsKept(own)))
        {
            FoundingStatus[] others = [.. byGroup[own.Group]];
            NoteHeard(own, others.Where(own.IsSameAs).Append(own).SelectMany(each => each.Heard));
            NodeId survivor = FoundingOrder.FindSurvivor(own, others, nodes => CanElect(own.Group, nodes));
            if (survivor != default)
            {
                younger.Add(own with { Survivor = survivor });
            }
        }

        Local.Note(younger);
        Report(FoundingConflict.Describe([.. Local.All, .. answers]));
    }

    private bool CanElect(GroupId group, IEnumerable<NodeId> nodes)
    {
        if (node.Replicas.ActorOf(group)?.Configurations.Newest is not { } configuration)
        {
            return false;
        }

        QuorumSystem quorums = configuration.Quorums;
        ReplicaId[] present = [.. quorums.Members.Where(replica => configuration.Find(replica) is { } member && nodes.Contains(member.Node))];

        // Under assigned authority any one member can become primary, also the survivor.
        return quorums.IsAssigned ? 2 * present.Length > quorums.Members.Length : quorums.IsElectionQuorum(quorums.SetOf(present));
    }

    private void Report(string? conflict)
    {
        if (conflict is not null && conflict != _conflict)
        {
            LogConflict(node.Logger, conflict);
        }

        _conflict = conflict;
    }

    [LoggerMessage(Level = LogLevel.Error, Message = "{Conflict}")]
    private static partial void LogConflict(ILogger logger, string conflict);
}
