using ActorPhysics.Akka.Messages;
using ActorPhysics.Akka.Testing;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Requests;
using Akka.Actor;

namespace ActorPhysics.Akka.Tests.Clustering;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ClientDetourSpecs
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);
    private static readonly GroupId Group = new(1);

    [Fact]
    public async Task A_node_whose_link_to_the_leader_is_down_gets_whole_replies_and_has_only_the_rights_of_a_client()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(new TestClusterOptions
        {
            Config = $"actorphysics.groups = [{{ id = 1, name = main, members = [1, 2, 3] }}]\nactorphysics.{SteadyLeader.Settings}",
        });
        int leader = await cluster.LeaderAsync(Group), cutOff = (leader % 3) + 1;
        var node = cluster[cutOff].GetActorPhysics();
        var session = new CausalSession();
        var kv = new KvClient(node.Client, Group);
        await kv.AddAsync("count", 1, timeout: Patience);

        await AkkaClusters.CutAsync(cluster[leader], cluster[cutOff]);

        // More than the detour has room for.
        var replies = await Task.WhenAll(Enumerable.Range(0, 700).Select(_ => kv.AddAsync("count", 1, timeout: Patience).AsTask()));
        Assert.Equal(700, replies.DistinctBy(reply => (reply.Coordinate, reply.Ordinal)).Count());
        var read = await new KvClient(node.Client.WithSession(session), Group).GetAsync("count", timeout: Patience);
        Assert.Equal("701"u8, read.Result.Value!.Value.Span);
        Assert.Equal(ConsistencyLevel.StrongRead, read.Level);
        Assert.True(session.Token.Cluster.IsKnown);
        OperationReply closed = await (await node.GroupAsync(Group)).Ask<OperationReply>(new GroupOrder(CommandKind.Close, default, Patience));
        Assert.Equal(ResponseOutcome.NotAuthorized, closed.Outcome);
    }
}
