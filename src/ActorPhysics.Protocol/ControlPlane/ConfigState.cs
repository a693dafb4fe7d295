using System.Collections.Immutable;
using ActorPhysics.Core.Assignments;
using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.Assignments;
using ActorPhysics.Protocol.Ownership;
using ActorPhysics.Protocol.Sessions;

namespace ActorPhysics.Protocol.ControlPlane;

/// <summary>
/// What the config group has decided: nodes, spaces, shard maps, groups, and the changes under way (seed §5.1: the control plane is itself a history).
/// Immutable; a command leads to a next state or a refusal, as a function of state, command and place in the log alone.
/// </summary>
/// <remarks>
/// Invariant: every shard's group is on record and serves or is being founded; a space has at most one handoff under way; a group has at most one move, and
/// during a handoff only one that restores its copies; ids are given in ascending order and never twice.
/// </remarks>
internal sealed record ConfigState
{
    private ConfigState()
    {
    }

    /// <summary>A config group that has decided nothing yet.</summary>
    public static ConfigState Empty { get; } = new();

    public ImmutableSortedDictionary<NodeId, NodeRecord> Nodes { get; private init; } = ImmutableSortedDictionary<NodeId, NodeRecord>.Empty;

    /// <summary>By name.</summary>
    public ImmutableSortedDictionary<string, SpaceRecord> Spaces { get; private init; } =
        ImmutableSortedDictionary.Create<string, SpaceRecord>(StringComparer.Ordinal);

    public ImmutableSortedDictionary<GroupId, GroupRecord> Groups { get; private init; } = ImmutableSortedDictionary<GroupId, GroupRecord>.Empty;

    /// <summary>Deleted ones included.</summary>
    internal ImmutableSortedDictionary<SpaceId, CausalSpaceRecord> CausalSpaces { get; private init; } = ImmutableSortedDictionary<SpaceId, CausalSpaceRecord>.Empty;

    /// <summary>Of primary-backup groups, also those of the settings: one for each incarnation that has had a primary.</summary>
    internal ImmutableSortedDictionary<GroupId, ImmutableArray<Assignment>> Assignments { get; private init; } = ImmutableSortedDictionary<GroupId, ImmutableArray<Assignment>>.Empty;

    /// <summary>The handoffs under way.</summary>
    public ImmutableSortedDictionary<HandoffId, Handoff> Handoffs { get; private init; } = ImmutableSortedDictionary<HandoffId, Handoff>.Empty;

    /// <summary>The groups of which something is to be done: founded, retired or moved.</summary>
    public ImmutableSortedSet<GroupId> InMotion { get; private init; } = [];

    public SpaceId LastSpace { get; private init; }

    public GroupId LastGroup { get; private init; }

    public ChangeId LastChange { get; private init; }

    public HandoffId LastHandoff { get; private init; }

    /// <summary>The state as plain data.</summary>
    public ConfigParts Parts => new()
    {
        Nodes = [.. Nodes.Values],
        Spaces = [.. Spaces.Values.OrderBy(space => space.Space)],
        CausalSpaces = [.. CausalSpaces.Values],
        Assignments = [.. Assignments.Values.SelectMany(ofGroup => ofGroup)],
        Groups = [.. Groups.Values],
        Handoffs = [.. Handoffs.Values],
        LastSpace = LastSpace,
        LastGroup = LastGroup,
        LastChange = LastChange,
        LastHandoff = LastHandoff,
    };

    /// <summary>The state of which these are the parts, or null with a reason when they contradict each other.</summary>
    public static ConfigState? TryRestore(ConfigParts parts, out string? refusal)
    {
        ArgumentNullException.ThrowIfNull(parts);
        refusal = ConfigPartsRules.ComplaintAbout(parts);
        if (refusal is not null)
        {
            return null;
        }

        return new ConfigState
        {
            Nodes = parts.Nodes.ToImmutableSortedDictionary(node => node.Node, node => node),
            Spaces = parts.Spaces.ToImmutableSortedDictionary(space => space.Description.Name, space => space, StringComparer.Ordinal),
            CausalSpaces = parts.CausalSpaces.ToImmutableSortedDictionary(space => space.Space, space => space),
            Assignments = parts.Assignments.GroupBy(each => each.Group).ToImmutableSortedDictionary(ofGroup => ofGroup.Key, ofGroup => ofGroup.ToImmutableArray()),
            Groups = parts.Groups.ToImmutableSortedDictionary(group => group.Group, group => group),
            Handoffs = parts.Handoffs.ToImmutableSortedDictionary(handoff => handoff.Id, handoff => handoff),
            InMotion = [.. parts.Groups.Where(IsMoving).Select(group => group.Group)],
            LastSpace = parts.LastSpace,
            LastGroup = parts.LastGroup,
            LastChange = parts.LastChange,
            LastHandoff = parts.LastHandoff,
        };
    }

    /// <summary>Decides about a command.</summary>
    /// <param name="command">What is asked.</param>
    /// <param name="place">The command's place in the log: it makes the incarnations of new groups unique.</param>
    public (ConfigState Next, ConfigResult Result) Apply(ConfigCommand command, in CommandPlace place) => command switch
    {
        RegisterNode register => CausalSpaceRules.ReplaceDraining(NodeRecordRules.Register(this, register)),
        DrainNode drain => CausalSpaceRules.ReplaceDraining(NodeRecordRules.Drain(this, drain)),
        RemoveNode remove => NodeRecordRules.Remove(this, remove),
        NoteNode note => CausalSpaceRules.ReplaceDraining(NodeRecordRules.Note(this, note)),
        CreateSpace create => SpaceRules.Create(this, create, place),
        DeleteSpace delete => SpaceRules.Delete(this, delete),
        SetReplicas set => SpaceRules.SetReplicas(this, set),
        ChangeCausalMember change => CausalSpaceRules.Change(this, change),
        SplitShard split => HandoffRules.Split(this, split, place),
        MergeShards merge => HandoffRules.Merge(this, merge),
        NoteFrozen frozen => HandoffRules.Freeze(this, frozen),
        PublishHandoff publish => HandoffRules.Publish(this, publish),
        FinishHandoff finish => HandoffRules.Finish(this, finish),
        CancelHandoff cancel => HandoffRules.Cancel(this, cancel),
        BeginMove begin => GroupRules.Begin(this, begin),
        FinishMove finish => GroupRules.Finish(this, finish),
        NoteServing serving => GroupRules.Serve(this, serving),
        NoteConfiguration note => GroupRules.Note(this, note),
        ForgetGroup forget => GroupRules.Forget(this, forget),
        ClaimPrimary claim => AssignmentRules.Claim(this, claim),
        ChangeInSync change => AssignmentRules.Change(this, change.Next),
        _ => (this, ConfigResult.Refused($"{command?.GetType().Name} is no command of this version")),
    };

    /// <summary>Answers from this state.</summary>
    public ConfigAnswer Answer(ConfigQuery query) => ConfigAnswers.Answer(this, query);

    /// <summary>The space with this id, or null.</summary>
    public SpaceRecord? Find(SpaceId space)
    {
        foreach (SpaceRecord record in Spaces.Values)
        {
            if (record.Space == space)
            {
                return record;
            }
        }

        return null;
    }

    /// <summary>The handoff under way in a space, or null: there is never more than one, so that versions of the map are made in order.</summary>
    public Handoff? HandoffIn(SpaceId space)
    {
        foreach (Handoff handoff in Handoffs.Values)
        {
            if (handoff.Space == space)
            {
                return handoff;
            }
        }

        return null;
    }

    /// <summary>The handoff in which a group gives or takes, or null.</summary>
    public Handoff? HandoffOf(GroupId group)
    {
        foreach (Handoff handoff in Handoffs.Values)
        {
            if (handoff.Giver == group || handoff.Taker == group)
            {
                return handoff;
            }
        }

        return null;
    }

    internal CausalSpaceRecord? FindCausal(string name) => CausalSpaces.Values.FirstOrDefault(space => space.Name == name && !space.IsDeleted);

    internal ConfigState WithNextVersion(CausalSpaceRecord space) => this with
    {
        CausalSpaces = CausalSpaces.SetItem(space.Space, space with { Version = space.Version + 1 }),
        LastSpace = space.Space.CompareTo(LastSpace) > 0 ? space.Space : LastSpace,
    };

    internal Assignment AssignmentOf(GroupId group, GroupIncarnation incarnation) =>
        Assignments.GetValueOrDefault(group, []).FirstOrDefault(each => each.Incarnation == incarnation)
        ?? new Assignment(group, incarnation, Version: 0, LeaderEpoch.None, ReplicaId.None, [], Floor: default);

    /// <summary>Whether what the group commits is as durable as its space promises. After a forced recovery it is not, until it has members again.</summary>
    internal bool HasPromisedCopies(GroupRecord group)
    {
        GroupConfiguration configuration = group.Configuration;
        int promised = Find(group.Charter.Keys!.Space)?.Description.Settings is { } space ? space.Replicas + space.Witnesses : 0;
        return configuration.Quorums.IsAssigned
            ? AssignmentOf(group.Group, configuration.Incarnation).InSync.Length >= configuration.Quorums.MinInSync
            : !group.BeganAnew || configuration.Quorums.Members.Length > promised / 2;
    }

    /// <summary>Whether the group is about to take keys that have more copies now, although it could get those that its space asks for.</summary>
    internal bool MustGrowBeforeTaking(GroupRecord group)
    {
        if (HandoffOf(group.Group) is not { Stage: HandoffStage.Freezing } handoff || Find(handoff.Space)?.Description.Settings is not { } space)
        {
            return false;
        }

        int copies = group.Configuration.Quorums.Members.Length;
        return copies < Groups[handoff.Giver].Configuration.Quorums.Members.Length && copies < space.Replicas + space.Witnesses
            && copies < Nodes.Values.Count(node => node.TakesReplicas);
    }

    internal ConfigState With(Assignment next) => this with
    {
        Assignments = Assignments.SetItem(next.Group, Assignments.GetValueOrDefault(next.Group, []).RemoveAll(each => each.Incarnation == next.Incarnation).Add(next)),
    };

    internal ConfigState With(NodeRecord node) => this with { Nodes = Nodes.SetItem(node.Node, node) };

    internal ConfigState Without(NodeId node) => this with { Nodes = Nodes.Remove(node) };

    internal ConfigState With(SpaceRecord space) => this with
    {
        Spaces = Spaces.SetItem(space.Description.Name, space),
        LastSpace = space.Space.CompareTo(LastSpace) > 0 ? space.Space : LastSpace,
    };

    internal ConfigState Without(SpaceRecord space) => this with { Spaces = Spaces.Remove(space.Description.Name) };

    internal ConfigState With(GroupRecord group) => this with
    {
        Groups = Groups.SetItem(group.Group, group),
        InMotion = IsMoving(group) ? InMotion.Add(group.Group) : InMotion.Remove(group.Group),
        LastGroup = group.Group.CompareTo(LastGroup) > 0 ? group.Group : LastGroup,
        LastChange = group.Move is { } move && move.Id.CompareTo(LastChange) > 0 ? move.Id : LastChange,
    };

    internal ConfigState Without(GroupId group) => this with { Groups = Groups.Remove(group), InMotion = InMotion.Remove(group), Assignments = Assignments.Remove(group) };

    internal ConfigState With(Handoff handoff) => this with
    {
        Handoffs = Handoffs.SetItem(handoff.Id, handoff),
        LastHandoff = handoff.Id.CompareTo(LastHandoff) > 0 ? handoff.Id : LastHandoff,
    };

    internal ConfigState Without(HandoffId handoff) => this with { Handoffs = Handoffs.Remove(handoff) };

    private static bool IsMoving(GroupRecord group) => group.Stage != GroupStage.Serving || group.Move is not null;
}
