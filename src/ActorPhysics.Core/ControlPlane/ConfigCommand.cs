using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Assignments;
using ActorPhysics.Protocol.Ownership;
using ActorPhysics.Protocol.Placement;

namespace ActorPhysics.Protocol.ControlPlane;

/// <summary>
/// What the config group can be asked to decide. What the config actor asks for is idempotent, or names its change, so that a repetition is refused or
/// unchanged; people's clients send theirs in a session, because splitting once more is another wish. The hierarchy is closed.
/// </summary>
[Experimental("APINTERNAL")]
public abstract record ConfigCommand
{
    private protected ConfigCommand()
    {
    }
}

/// <summary>A node is part of the cluster, with this name, address, zone and weight. Again with others: they are replaced.</summary>
internal sealed record RegisterNode(NodeId Node, string Name, string Address, ZoneName Zone, int Weight) : ConfigCommand;

/// <summary>A node shall be emptied, or may be given replicas again.</summary>
internal sealed record DrainNode(NodeId Node, bool Drain) : ConfigCommand;

/// <summary>A node is no part of the cluster any more. Refused while it holds anything.</summary>
internal sealed record RemoveNode(NodeId Node) : ConfigCommand;

/// <summary>The config actor has not heard of a node since then, or hears of it again (null).</summary>
internal sealed record NoteNode(NodeId Node, LogTime? AbsentSince) : ConfigCommand;

/// <summary>A space shall exist. Again with equal settings: unchanged.</summary>
[Experimental("APINTERNAL")]
public sealed record CreateSpace(SpaceSettings Settings) : ConfigCommand;

/// <summary>A space and everything in it shall be gone.</summary>
internal sealed record DeleteSpace(string Name) : ConfigCommand;

/// <summary>Sets the number of replicas of each shard. The planner then adds or removes them.</summary>
internal sealed record SetReplicas(string Space, int Replicas) : ConfigCommand;

/// <summary>A shard shall become two, the new one beginning at <paramref name="At"/>; null: in the middle, which only a space sharded by hash has.</summary>
internal sealed record SplitShard(string Space, ShardId Shard, KeyPoint? At) : ConfigCommand;

/// <summary>A shard shall have the keys of its right neighbour, which ends.</summary>
internal sealed record MergeShards(string Space, ShardId Left) : ConfigCommand;

/// <summary>A group's placement shall change.</summary>
/// <param name="ByOperator">Whether a person asked for it.</param>
internal sealed record BeginMove(PlacementMove Move, bool ByOperator) : ConfigCommand
{
    /// <summary>The move repairs a group that a handoff waits for, so it must not wait for the handoff.</summary>
    internal bool DuringHandoff { get; init; }
}

/// <summary>A move ended; its group's configuration is now this one.</summary>
/// <param name="Configuration">The group's settled configuration.</param>
/// <param name="GivenUp">Why it was given up, for people; null when it was done.</param>
internal sealed record FinishMove(GroupId Group, ChangeId Change, GroupConfiguration Configuration, string? GivenUp) : ConfigCommand;

/// <summary>Enough of a group's first replicas live: it serves. A handoff that waits for it as its taker goes on.</summary>
internal sealed record NoteServing(GroupId Group) : ConfigCommand;

/// <summary>A group's settled configuration was seen to be another than the one on record: somebody changed it without the config group.</summary>
internal sealed record NoteConfiguration(GroupConfiguration Configuration) : ConfigCommand;

/// <summary>The giver has handed out.</summary>
internal sealed record NoteFrozen(HandoffId Handoff, HandoffFreeze Freeze) : ConfigCommand;

/// <summary>The taker owns the keys: the next version of the map says so.</summary>
internal sealed record PublishHandoff(HandoffId Handoff) : ConfigCommand;

/// <summary>The giver has released the parcel.</summary>
internal sealed record FinishHandoff(HandoffId Handoff) : ConfigCommand;

/// <summary>The taker could not be founded, or an operator thought better of it. Refused once the giver may have handed out.</summary>
internal sealed record CancelHandoff(HandoffId Handoff) : ConfigCommand;

/// <summary>No replica of a retiring group is left.</summary>
internal sealed record ForgetGroup(GroupId Group) : ConfigCommand;

/// <summary>How a command ended. All refusals leave the state untouched.</summary>
internal enum ConfigOutcome
{
    Done = 0,

    /// <summary>It was so before.</summary>
    Unchanged = 1,

    /// <summary>It makes no sense, now or ever; the detail says why.</summary>
    Refused = 2,

    /// <summary>Another change is under way that must end first; the detail names it.</summary>
    Busy = 3,
}

/// <summary>What a command led to.</summary>
/// <param name="Change">The change that now carries it out, where it takes more than this entry: of a move a <see cref="ChangeId"/>, of a split or merge a <see cref="HandoffId"/>.</param>
/// <param name="Detail">One sentence for people where the outcome alone does not say it.</param>
internal sealed record ConfigResult(ConfigOutcome Outcome, ulong Change, string Detail)
{
    public static ConfigResult Done { get; } = new(ConfigOutcome.Done, 0, "");

    public static ConfigResult Unchanged { get; } = new(ConfigOutcome.Unchanged, 0, "");

    /// <summary>After a command about an assignment, whatever its outcome.</summary>
    internal Assignment? Assignment { get; init; }

    public static ConfigResult Refused(string detail) => new(ConfigOutcome.Refused, 0, detail);

    public static ConfigResult Busy(string detail) => new(ConfigOutcome.Busy, 0, detail);

    public static ConfigResult Began(ulong change) => new(ConfigOutcome.Done, change, "");
}

/// <summary>What can be asked of the config group. The hierarchy is closed.</summary>
[Experimental("APINTERNAL")]
public abstract record ConfigQuery
{
    private protected ConfigQuery()
    {
    }
}

/// <summary>All nodes.</summary>
internal sealed record AskNodes : ConfigQuery;

/// <summary>All spaces, with their maps' versions but without the maps.</summary>
[Experimental("APINTERNAL")]
public sealed record AskSpaces : ConfigQuery;

/// <summary>One space with its map, unless the asker has that version already.</summary>
[Experimental("APINTERNAL")]
public sealed record AskSpace(string Name, ShardMapVersion Known) : ConfigQuery;

/// <summary>The groups of a space (empty: all), from one id on, at most so many.</summary>
[Experimental("APINTERNAL")]
public sealed record AskGroups(string Space, GroupId From, int Most) : ConfigQuery;

/// <summary>The handoffs under way.</summary>
internal sealed record AskHandoffs : ConfigQuery;

/// <summary>The answer to a <see cref="ConfigQuery"/>. The hierarchy is closed.</summary>
[Experimental("APINTERNAL")]
public abstract record ConfigAnswer
{
    private protected ConfigAnswer()
    {
    }
}

/// <summary>The answer to <see cref="AskNodes"/>, with the number of replicas that each node is to hold by the state of now.</summary>
internal sealed record NodesAnswer(ImmutableArray<NodeAnswer> Nodes) : ConfigAnswer;

[Experimental("APINTERNAL")]
public sealed record NodeAnswer(NodeRecord Node, int Replicas);

/// <summary>The answer to <see cref="AskSpaces"/>.</summary>
[Experimental("APINTERNAL")]
public sealed record SpacesAnswer(ImmutableArray<SpaceSummary> Spaces) : ConfigAnswer;

public sealed record SpaceSummary(SpaceId Space, SpaceSettings Settings, SpaceStage Stage, ShardMapVersion Version, int Shards);

/// <summary>The answer to <see cref="AskSpace"/>; the map is null when the asker has it, and the summary too when there is no such space.</summary>
[Experimental("APINTERNAL")]
public sealed record SpaceAnswer(SpaceSummary? Summary, ShardMap? Map) : ConfigAnswer;

/// <summary>The answer to <see cref="AskGroups"/>.</summary>
/// <param name="More">Whether there are more behind the last.</param>
[Experimental("APINTERNAL")]
public sealed record GroupsAnswer(ImmutableArray<GroupRecord> Groups, bool More) : ConfigAnswer;

/// <summary>The answer to <see cref="AskHandoffs"/>.</summary>
internal sealed record HandoffsAnswer(ImmutableArray<Handoff> Handoffs) : ConfigAnswer;
