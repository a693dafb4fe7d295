using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.Placement;
using ActorPhysics.Protocol.Tests.Harness;
using Xunit.Abstractions;

namespace ActorPhysics.Protocol.Tests.Placement;

public sealed class ByteBalanceTests(ITestOutputHelper output)
{
    private const int Zones = 5;

    // As docs/operations/capacity.md sets it for a hundred nodes.
    private static readonly PlacementPolicy Policy = new() { MostMoves = 100, MostBytesUnderWay = ByteSize.FromMebibytes(200 * 1024) };

    private readonly TestRandom _random = new(68);

    [Fact]
    public void Nodes_that_have_all_large_shards_swap_some_for_small_ones()
    {
        SimulatedPlacement cluster = Deal(nodes: 10, groups: 100, mebibytesOf: group => group / Zones % 2 == 0 ? 1000 : 10);
        int[] replicas = cluster.ReplicasByNode();
        Assert.Equal(100, MebibytesByNode(cluster).Max() / MebibytesByNode(cluster).Min());

        cluster.Converge(Policy, mostRounds: 100, chances: 2);

        Assert.Equal(replicas, cluster.ReplicasByNode());
        AssertEven(cluster);
    }

    [Fact]
    public void Small_shards_are_not_worth_a_move()
    {
        SimulatedPlacement cluster = Deal(nodes: 10, groups: 100, mebibytesOf: group => group / Zones % 2 == 0 ? 100 : 1);

        cluster.Converge(Policy, mostRounds: 100);

        Assert.Equal(0, cluster.Replacements);
    }

    [Fact]
    public void Ten_terabytes_on_a_hundred_nodes_are_even_again_after_the_loss_of_one()
    {
        SimulatedPlacement cluster = Deal(nodes: 100, groups: 4100, mebibytesOf: _ => 2000 + _random.Below(650));
        cluster.Converge(Policy, mostRounds: 200);
        Assert.Equal(0, cluster.Replacements);
        int lost = cluster.ReplicasByNode()[0];

        cluster.Change(node => node.Node.Value == 1, SimulatedPlacement.LongAbsent());
        int rounds = 0;
        cluster.Converge(Policy, mostRounds: 200, plan => rounds += plan.Moves.Any(move => move is ReplaceReplica) ? 1 : 0);

        output.WriteLine($"{lost} replicas in {rounds} rounds; {MebibytesByNode(cluster).Min()} to {MebibytesByNode(cluster).Max()} MiB on a node");
        Assert.Equal((123, 123, 2), (lost, cluster.Replacements, rounds));
        AssertEven(cluster);
    }

    private static long[] MebibytesByNode(SimulatedPlacement cluster) =>
    [
        .. from placement in cluster.Groups
           from member in placement.Members
           group placement.Size.Bytes >> 20 by member.Node into sizes
           select sizes.Sum(),
    ];

    private static void AssertEven(SimulatedPlacement cluster)
    {
        long[] sizes = MebibytesByNode(cluster);
        Assert.All(sizes, size => Assert.InRange(size / sizes.Average(), 0.8, 1.2));
        Assert.All(cluster.Groups, group => Assert.Equal(3, group.Members.Select(member => member.Node.Value % Zones).Distinct().Count()));
    }

    /// <summary>Each row of five nodes spans the zones. The rows take five groups in turn, so all nodes have as many replicas.</summary>
    private SimulatedPlacement Deal(int nodes, int groups, Func<int, int> mebibytesOf)
    {
        ClusterNode[] all = [.. Enumerable.Range(0, nodes).Select(node => SimulatedPlacement.Node(node + 1, node % Zones))];
        SpaceDescription space = SimulatedPlacement.Space();
        return new SimulatedPlacement(_random, all, [.. Enumerable.Range(0, groups).Select(Place)]);

        GroupPlacement Place(int group)
        {
            // In a large cluster the members come from different rows, as they do after it has grown.
            int stride = nodes > 2 * Zones ? group / nodes : 0;
            NodeId[] members =
                [.. Enumerable.Range(0, 3).Select(i => all[((((group / Zones) + (i * stride)) * Zones) + ((group + i) % Zones)) % nodes].Node)];
            return new GroupPlacement(
                new GroupId((ulong)group + 1),
                space,
                [.. members.Select(node => new PlacedReplica(node, MemberRole.Voter))],
                members[0],
                ByteSize.FromMebibytes(mebibytesOf(group)));
        }
    }
}
