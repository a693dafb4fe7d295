using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Wire.Requests;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Nodes.Founding;

/// <summary>
/// Empty founders cannot tell a first start from lost disks, so they ask whoever can: the archive, and the nodes onto
/// which a group of one or two may have grown. See docs/design/identity.md. Used on the loop.
/// </summary>
internal sealed partial class FoundingConsent(NodeCore node) : ITimerTarget
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    // Unless all founders are needed, a node that has been silent for this long is taken to be down.
    private static readonly TimeSpan AnswerWait = TimeSpan.FromSeconds(3);

    // Discovery cannot say that its list is complete, so the running nodes get this long to make themselves known.
    private static readonly TimeSpan DiscoveryWait = TimeSpan.FromSeconds(15);

    // Groups whose entries were seen on another node. That node may stop, and it shows no replica while it is being recovered.
    private readonly HashSet<GroupId> _foundElsewhere = [];
    private MonotonicTime _startedAt;
    private string? _refusal;

    public IEnumerable<NodeProblem> Problems =>
        _refusal is not null && AwaitsArchive ? [new NodeProblem(_refusal, BlocksReadiness: true)] : [];

    /// <summary>Whether the cluster would begin here, and the archive has not said that it is the first.</summary>
    private bool AwaitsArchive => AsksArchive(node) && node.Archive is { IsOwned: not false } archive
        && Unfounded.Any(group => group.Id == archive.LeadingGroup);

    private IEnumerable<HostedGroup> Unfounded => node.Replicas.All.Where(group =>
        group is { Settings.Options.NeedsFoundingConsent: true, RetiredBecause: null, Actor: null or { Boundaries.Appended.Value: 0 } });

    public static bool AppliesTo(GroupOrigin group, NodeCore node) => AsksOtherNodes(group, node.Options.Cluster)
        || (group is { Charter: null, Recovery: null } && AsksArchive(node));

    public static bool AsksOtherNodes(GroupOrigin group, ClusterSettings cluster) =>
        group is { Charter: null, Recovery: null, Founding.Members.Length: < Growth.Copies }
        && (cluster.Discovery is not null || cluster.Nodes.Any(listed => group.FounderOn(listed.Id).IsNone));

    public void Start()
    {
        _startedAt = node.Loop.Now;
        AskLater();
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        if (!Unfounded.Any(Stands))
        {
            AskLater();
            return;
        }

        TimeSpan askedAfter = node.Loop.Now.Since(_startedAt);
        PeerSurvey.Ask(node, [.. node.Directory.Others], group: default, answers =>
        {
            foreach (HostedGroup group in Unfounded.Where(Stands))
            {
                // A sole founder knows no member that it could ask, and would wait for good if the group has left its node.
                foreach (NodeStatus holder in answers.Where(status => HasEntriesOf(group.Origin, status)))
                {
                    _foundElsewhere.Add(group.Id);
                    group.Actor!.Signal(new GroupFoundMail(holder.Node));
                }

                if (_foundElsewhere.Contains(group.Id) || !MayFound(group, answers, askedAfter))
                {
                    continue;
                }

                if (AwaitsArchive)
                {
                    ReportOwnedArchive();
                }
                else
                {
                    group.Actor!.Signal(new FoundingAllowedMail());
                }
            }

            AskLater();
        });
    }

    private static bool AsksArchive(NodeCore node) => node.Ports.Deployment != Deployment.None
        && ArchiveWatch.IsWanted(node.Options) && string.IsNullOrEmpty(node.Options.Cluster.RestoreFrom);

    [LoggerMessage(Level = LogLevel.Error, Message = "{Refusal}")]
    private static partial void LogRefusal(ILogger logger, string refusal);

    private static bool Stands(HostedGroup group) => group.Actor is { IsStopped: false, Role: LineRole.PreCandidate };

    private static bool HasEntriesOf(GroupOrigin group, NodeStatus status) => status.Groups
        .Where(hosted => hosted.Group == group.Id && hosted.Incarnation == group.Founding.Incarnation)
        .Any(hosted => hosted.Replicas.Any(replica => replica is { IsLocal: true, Appended.Value: > 0 }));

    /// <summary>A node that has only shards names the founding of the config group that placed them.</summary>
    private static IEnumerable<GroupIncarnation> IncarnationsOf(GroupId group, NodeStatus status) =>
        status.Foundings.Where(founding => founding.Group == group).Select(founding => founding.Incarnation)
            .Concat(status.Groups.Where(hosted => hosted.Group == group && !WaitsToJoin(hosted, status)).Select(hosted => hosted.Incarnation));

    /// <summary>An operator may add a member before the group has begun. Its empty replica must not keep the founders waiting for good.</summary>
    private static bool WaitsToJoin(GroupStatus hosted, NodeStatus status) =>
        hosted.Group != status.ConfigGroup && status.GroupsStarted >= status.GroupsToStart && hosted.LeaderEpoch == LeaderEpoch.None
        && hosted.Replicas.Any(replica => replica is { IsLocal: true, Appended.Value: 0, StoppedBecause: "" });

    private bool MayFound(HostedGroup group, IReadOnlyList<NodeStatus> answers, TimeSpan askedAfter)
    {
        if (!AsksOtherNodes(group.Origin, node.Options.Cluster))
        {
            return true;
        }

        // The other founder is left out, because it answers with its pre-vote.
        NodeId[] peers = [.. node.Directory.Others.Where(peer => group.Origin.FounderOn(peer).IsNone)];
        NodeStatus[] heard = [.. answers.Where(status => peers.Contains(status.Node))];
        IEnumerable<GroupIncarnation> held = heard.SelectMany(status => IncarnationsOf(group.Id, status));
        bool hasHeardAll = heard.Length == peers.Length && (node.Options.Cluster.Discovery is null || askedAfter >= DiscoveryWait);
        return group.Settings.Options.NeedsAllFounders
            ? hasHeardAll && !held.Any()
            : (hasHeardAll || askedAfter >= AnswerWait) && !held.Contains(group.Origin.Founding.Incarnation);
    }

    private void ReportOwnedArchive()
    {
        if (_refusal is null && node.Archive is { IsOwned: true })
        {
            _refusal =
                $"{node.Id} has no data, and begins no empty cluster, because its Archive holds an earlier one. "
                + "Name the place of that cluster's data, start its other nodes, or run 'actorphysics restore' "
                + "and start on a new data folder. To begin anew, set Archive to an empty address";
            LogRefusal(node.Logger, _refusal);
        }
    }

    private void AskLater()
    {
        if (Unfounded.Any())
        {
            node.Loop.SetTimer(node.Loop.Now + Interval, this, tag: 0);
        }
    }
}
