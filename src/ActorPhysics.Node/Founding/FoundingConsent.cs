using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Founding;

/// <summary>
/// Lets one or two empty founders begin a group only when every other known node has answered that it holds nothing of it. Such a group may have
/// grown onto those nodes, so its founders alone cannot tell a first start from a lost disk. Used on the loop.
/// </summary>
internal sealed class FoundingConsent(NodeCore node) : ITimerTarget
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    // Discovery cannot say that its list is complete, so the running nodes get this long to make themselves known.
    private static readonly TimeSpan DiscoveryWait = TimeSpan.FromSeconds(15);

    private MonotonicTime _knowsNodesAt;

    private IEnumerable<HostedGroup> Unfounded => node.Replicas.All.Where(group =>
        group is { Settings.Options.NeedsFoundingConsent: true, RetiredBecause: null, Actor: null or { Boundaries.Appended.Value: 0 } });

    /// <summary>Whether the rule is for this group, given that it needs all its founders.</summary>
    public static bool AppliesTo(GroupOrigin group, ClusterSettings cluster) =>
        group is { Recovery: null, Founding.Members.Length: < Growth.Copies }
        && (cluster.Discovery is not null || cluster.Nodes.Any(listed => group.FounderOn(listed.Id).IsNone));

    public void Start()
    {
        _knowsNodesAt = node.Loop.Now + (node.Options.Cluster.Discovery is null ? TimeSpan.Zero : DiscoveryWait);
        AskLater();
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        if (node.Loop.Now < _knowsNodesAt || !Unfounded.Any(Stands))
        {
            AskLater();
            return;
        }

        PeerSurvey.Ask(node, [.. node.Directory.Others], group: default, answers =>
        {
            foreach (HostedGroup group in Unfounded.Where(group => Stands(group) && IsNew(group.Origin, answers)))
            {
                group.Actor!.Signal(new FoundingAllowedMail());
            }

            AskLater();
        });
    }

    private static bool Stands(HostedGroup group) => group.Actor is { IsStopped: false, Role: LineRole.PreCandidate };

    /// <summary>A node that has only shards names the founding of the config group that placed them.</summary>
    private static bool HoldsNothingOf(GroupId group, NodeStatus status) =>
        status.Foundings.All(founding => founding.Group != group) && status.Groups.All(hosted => hosted.Group != group);

    /// <summary>The other founder is left out, because it answers with its pre-vote.</summary>
    private bool IsNew(GroupOrigin group, IReadOnlyList<NodeStatus> answers) => node.Directory.Others
        .Where(peer => group.FounderOn(peer).IsNone)
        .All(peer => answers.Any(status => status.Node == peer && HoldsNothingOf(group.Id, status)));

    private void AskLater()
    {
        if (Unfounded.Any())
        {
            node.Loop.SetTimer(node.Loop.Now + Interval, this, tag: 0);
        }
    }
}
