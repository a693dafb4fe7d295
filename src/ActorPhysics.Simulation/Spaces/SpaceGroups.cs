using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Space;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Ownership;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Spaces;

/// <summary>All groups that there ever were in a run, each with its monitors.</summary>
internal sealed class SpaceGroups(SpaceRun run, SeededRandom random)
{
    private static readonly TimeSpan OrderPause = TimeSpan.FromMilliseconds(100);

    private readonly SortedDictionary<GroupId, SimulatedGroup> _groups = [];
    private ulong _founded;

    /// <summary>In the order of their names.</summary>
    public IEnumerable<SimulatedGroup> All => _groups.Values;

    /// <summary>Whether a monitor of any group has found something.</summary>
    public bool HasEvidence { get; private set; }

    public SimulatedGroup? Find(GroupId group) => _groups.GetValueOrDefault(group);

    /// <summary>So many different nodes.</summary>
    public int[] DrawSeats(int count)
    {
        List<int> seats = [.. Enumerable.Range(0, run.Plan.Nodes)];
        while (seats.Count > count)
        {
            seats.RemoveAt(random.Below(seats.Count));
        }

        return [.. seats];
    }

    /// <summary>The group of this founding, which is new if nobody was told of it before.</summary>
    public SimulatedGroup Of(GroupConfiguration founding, GroupCharter? charter)
    {
        if (Find(founding.Group) is not { } group)
        {
            var observatory = new Observatory(run.Events, founding) { Trace = run.Trace, Reported = () => HasEvidence = true };
            _groups.Add(founding.Group, group = new SimulatedGroup(founding, observatory) { Charter = charter });
        }

        Invariant.Require(group.Founding.Incarnation == founding.Incarnation, "GroupIdOnce", founding, static x => $"{x} has the id of another group");
        return group;
    }

    /// <summary>The id that the stand-in gives its next group.</summary>
    public GroupId NextId() => new(GroupCharter.FirstMadeGroup.Value + _founded++);

    /// <summary>Orders the founders of a new group to their nodes, as the config group would.</summary>
    public SimulatedGroup Found(GroupId id, KeysAtBirth keys)
    {
        Member[] members = [.. DrawSeats(run.Plan.Replicas).Select((seat, at) => new Member(new ReplicaId((ulong)at + 1), run.Nodes[seat].Node, MemberRole.Voter))];
        GroupConfiguration founding = GroupConfiguration.Create(
            id, new GroupIncarnation(0x5BACE + id.Value), ConfigEpoch.Founding, [.. members], QuorumSystem.Majority([.. members.Select(member => member.Replica)]), CrashRecovery.Instance);
        Array.ForEach(members, member => run.After(TimeSpan.Zero, () => Host(id, member)));
        return Of(founding, new GroupCharter(SpaceRun.SpaceName, run.Machine.Name, founding, keys));
    }

    /// <summary>Repeats the order until the node has had the replica.</summary>
    public void Host(GroupId group, Member member)
    {
        SimulatedNode node = run.Cluster[member.Node];
        if (!node.Known.Any(known => known.Stream == new JournalStreamId(group, member.Replica)))
        {
            node.Host(group, new HostReplicaOperation(member.Replica, _groups[group].Charter));
            run.After(OrderPause, () => Host(group, member));
        }
    }

    /// <summary>Where the shards of an ordered space begin, but for the first.</summary>
    public static IEnumerable<SpaceKey> SplitsOf(SpacePlan plan) => Enumerable.Range(1, plan.Shards - 1).Select(shard => SpaceKey.OfText($"k{shard * 10 / plan.Shards}"));

    /// <summary>The space as it is without a config group.</summary>
    public ShardMap FoundSpace()
    {
        GroupId[] groups = [.. Enumerable.Range(1, run.Plan.Shards).Select(_ => NextId())];
        KeyPoint[] starts = [.. SplitsOf(run.Plan).Select(KeyPoint.At)];
        ShardMap map = run.Plan.Kind == ShardingKind.Hash ? ShardMap.Uniform(SpaceRun.Space, groups) : ShardMap.Founding(SpaceRun.Space, ShardingKind.Ordered, [.. starts], groups);
        foreach (Shard shard in map.Shards)
        {
            Found(shard.Group, new KeysAtBirth(SpaceRun.Space, map.Kind, map.Version, shard.Range));
        }

        return map;
    }
}
