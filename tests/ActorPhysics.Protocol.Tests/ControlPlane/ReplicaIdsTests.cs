using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Membership;

namespace ActorPhysics.Protocol.Tests.ControlPlane;

public sealed class ReplicaIdsTests
{
    [Theory]
    [InlineData(3, 3, 31)]
    [InlineData(3, 30, 31)]
    [InlineData(3, 31, 131)]
    [InlineData(10, 3, 102)]
    [InlineData(13, 500, 1132)]
    [InlineData(ulong.MaxValue, 3, 7_095_516_159)]
    public void An_id_is_the_lowest_higher_one_that_ends_in_the_node(ulong node, ulong above, ulong expected) =>
        Assert.Equal(new ReplicaId(expected), ReplicaIds.Next(new NodeId(node), new ReplicaId(above)));

    [Fact]
    public void No_two_nodes_share_an_id()
    {
        HashSet<ReplicaId> used = [];
        for (var node = new NodeId(1); node.Value <= 2100; node = new NodeId(node.Value + 1))
        {
            for (ReplicaId id = ReplicaIds.Next(node, default); id.Value < 300_000; id = ReplicaIds.Next(node, id))
            {
                Assert.True(used.Add(id), $"{id} of {node} belongs to another node too");
            }
        }
    }
}
