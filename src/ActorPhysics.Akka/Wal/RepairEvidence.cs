using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Space;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Akka.Wal;

/// <summary>
/// Decides from the other nodes' answers whether this node may give up its files. It uses nothing of the damaged log, which may have lost the
/// list of replicas too.
/// </summary>
internal sealed record RepairEvidence(NodeOptions Options, IReadOnlyCollection<NodeStatus> Answers)
{
    private readonly Dictionary<GroupId, GroupView> _groups = GroupView.AllOf(Answers).ToDictionary(group => group.Id);

    /// <summary>The nodes that did not answer.</summary>
    public IReadOnlyList<NodeId> Silent { get; init; } = [];

    /// <summary>Null if no config group has answered.</summary>
    public IReadOnlyList<SpaceSummary>? Spaces { get; init; }

    /// <inheritdoc cref="Spaces"/>
    public IReadOnlyList<GroupRecord>? Shards { get; init; }

    private NodeId Self => Options.Node.Id;

    /// <summary>Why the files may hold something that the other nodes cannot give back; empty if they do not.</summary>
    public IEnumerable<string> Obstacles()
    {
        foreach (GroupSettings group in Options.Groups.Where(group => group.IsByzantine && (IsFounderOf(group) || !MemberIn(group.Id).IsNone)))
        {
            yield return $"its member of the Byzantine group '{group.Name}' would need a new key";
        }

        foreach (SpaceSummary space in Spaces?.Where(space => space.Settings.Mode == SpaceMode.Causal) ?? [])
        {
            yield return $"the causal space '{space.Settings.Name}' may have writes that only this node has";
        }

        foreach ((_, string name) in GroupsThatMayBeHere().Where(group => _groups.GetValueOrDefault(group.Id)?.Leader is null))
        {
            yield return $"group '{name}' has no leader with a quorum on the other nodes";
        }

        if (Options.Config.Group != default && (Spaces is null || Shards is null))
        {
            yield return "the config group has not said which shards exist";
        }

        if (IsStranger())
        {
            yield return $"the other nodes have never heard of {Self}, so they may have founded another cluster of this name";
        }

        foreach (string obstacle in StopCheck.Obstacles(Self, Answers, []))
        {
            yield return obstacle;
        }
    }

    /// <summary>
    /// The contents of the new registry. A replica that has a birth and no journal retires before it sends anything, and is then replaced.
    /// </summary>
    public IEnumerable<RegistryItem> LostReplicas()
    {
        // A node starts the founder that its settings name, whichever member has followed it.
        GroupId[] founded = [.. Options.Groups.Where(IsFounderOf).Select(group => group.Id)];
        foreach (GroupId group in founded)
        {
            var founder = new JournalStreamId(group, GroupFounding.ReplicaOn(Self));
            yield return MemberIn(group).IsNone
                ? new HostingEntry(founder, HostingState.Discarded, "it was removed from its group")
                : new BirthItem(founder);
        }

        foreach (GroupId group in _groups.Keys.Except(founded).Where(group => !MemberIn(group).IsNone))
        {
            yield return new BirthItem(new JournalStreamId(group, MemberIn(group)));
        }
    }

    private IEnumerable<(GroupId Id, string Name)> GroupsThatMayBeHere()
    {
        IEnumerable<GroupRecord> shards = (Shards ?? []).Where(shard => shard.Stage != GroupStage.Retiring)
            .Where(shard => shard.Move is not null || !MemberIn(shard.Configuration).IsNone);
        return Options.Groups.Where(group => !group.IsByzantine).Select(group => (group.Id, group.Name))
            .Concat(shards.Select(shard => (shard.Group, shard.Charter.Name)));
    }

    private bool IsFounderOf(GroupSettings group) => Options.MembersOf(group).Contains(Self);

    private bool IsStranger() => (Options.Node.TakesReplicas || Options.Groups.Any(IsFounderOf))
        && !Answers.SelectMany(status => status.Foundings).Any(founding => founding.Heard.Contains(Self) || founding.Registered.Contains(Self));

    private ReplicaId MemberIn(GroupId group) => MemberIn(_groups.GetValueOrDefault(group)?.Newest.Group.Configuration);

    /// <summary>During a replacement a node has two members. Only the older one can be ordered here again.</summary>
    private ReplicaId MemberIn(GroupConfiguration? configuration) =>
        configuration?.Members.Where(member => member.Node == Self).Select(member => member.Replica).Order().FirstOrDefault() ?? ReplicaId.None;
}
