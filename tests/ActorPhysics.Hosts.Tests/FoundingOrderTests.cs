using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Founding;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosts.Tests;

public sealed class FoundingOrderTests
{
    private static readonly FoundingStatus First = On(1, lineage: 20, heard: Nodes(1, 2));
    private static readonly FoundingStatus Second = On(2, lineage: 20, heard: Nodes(1, 2));
    private static readonly FoundingStatus Old = On(3, lineage: 10, heard: Nodes(1, 3));

    [Fact]
    public void A_quorum_yields_to_a_founder_that_it_never_heard() => Assert.Equal(3ul, SurvivorFor(First, Second, Old));

    [Fact]
    public void The_survivor_does_not_yield_even_to_a_node_that_it_never_heard()
    {
        Assert.Equal(0ul, SurvivorFor(Old, First, Second));
        Assert.Equal(0ul, SurvivorFor(Old with { Registered = Nodes(1, 3) }, Second));
    }

    [Fact]
    public void A_foreign_disk_in_a_node_that_any_member_has_heard_stops_nothing() =>
        Assert.Equal(0ul, SurvivorFor(First, Second with { Heard = Nodes(1, 2, 3) }, Old));

    [Fact]
    public void A_new_node_with_a_foreign_disk_does_not_stop_what_all_founders_took_part_in() =>
        Assert.Equal(0ul, SurvivorFor(First with { Heard = Nodes(1, 2, 3) }, Second, Old with { Node = new NodeId(4) }));

    [Fact]
    public void The_predecessor_of_a_restored_or_recovered_group_stops_nothing()
    {
        FoundingStatus stale = Old with { Incarnation = new GroupIncarnation(6) };

        Assert.Equal(0ul, SurvivorFor(First, Second, stale));
        Assert.Null(FoundingConflict.Describe([First, Second, stale]));
    }

    [Fact]
    public void A_node_that_imported_the_backup_under_other_settings_stops_nothing() =>
        Assert.Equal(0ul, SurvivorFor(First, Second, Old with { Heard = Nodes(3) }));

    [Fact]
    public void A_node_that_founded_the_group_alone_stops_nothing() =>
        Assert.Equal(0ul, SurvivorFor(First, Second, Old with { Founders = Nodes(3) }));

    [Fact]
    public void A_stopped_founding_stops_its_own_nodes_and_no_others()
    {
        Assert.Equal(3ul, SurvivorFor(First, Second with { Survivor = new NodeId(3) }));
        Assert.Equal(0ul, SurvivorFor(First, Second, Old with { Survivor = new NodeId(1) }));
    }

    [Fact]
    public void Without_a_quorum_a_node_yields_only_to_one_that_never_registered()
    {
        Assert.Equal(0ul, SurvivorFor(First, Old));
        Assert.Equal(0ul, SurvivorFor(First with { Registered = Nodes(1, 2, 3) }, Old));
        Assert.Equal(3ul, SurvivorFor(First with { Registered = Nodes(1, 2) }, Old));
    }

    private static ulong SurvivorFor(FoundingStatus own, params FoundingStatus[] others) =>
        FoundingOrder.FindSurvivor(own, others, nodes => nodes.Skip(1).Any()).Value;

    private static FoundingStatus On(ulong node, ulong lineage, ImmutableArray<NodeId> heard) =>
        new(new NodeId(node), new GroupId(1), new GroupIncarnation(7), lineage) { Founders = Nodes(1, 2, 3), Heard = heard };

    private static ImmutableArray<NodeId> Nodes(params ulong[] ids) => [.. ids.Select(id => new NodeId(id))];
}
