using ActorPhysics.Akka.Messages;
using ActorPhysics.Akka.Testing;
using ActorPhysics.Core.Space;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;
using Akka.Actor;
using Akka.Cluster.Sharding;

namespace ActorPhysics.Akka.Tests;

public sealed class ShardRegionSpecs
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Every_operation_through_a_proxy_is_answered()
    {
        const string Settings = """
            actorphysics {
              config { group = 1, report-interval = 200 ms }
              groups = [ { id = 1, name = config, machine = config, members = [1] } ]
              spaces = [ { name = orders, machine = kv, shards = 1, replicas = 1 }, { name = lost, machine = kv, shards = 1, replicas = 1 } ]
            }
            akka.remote.dot-netty.tcp.maximum-frame-size = 64000b
            """;
        await using TestCluster cluster = await TestCluster.StartAsync(new TestClusterOptions
        {
            Nodes = 2,
            Config = Settings,
            NodeConfig = node => node == 1 ? "akka.cluster.roles = [store]" : "actorphysics.node.takes-replicas = off",
        });
        IActorRef region = await ActorPhysics.Get(cluster[1]).ShardRegionAsync("orders", Timeout.InfiniteTimeSpan, "store");
        IActorRef proxy = await ActorPhysics.Get(cluster[2]).ShardRegionProxyAsync("orders", Patience, "store");
        IActorRef withoutMembers = await ActorPhysics.Get(cluster[1]).ShardRegionAsync("lost", Patience, "nobody");

        Assert.True((await PutAsync(proxy, 25_000, Patience)).IsDone);
        Assert.Single((await region.Ask<CurrentShardRegionState>(GetShardRegionState.Instance, Patience)).Shards);
        Assert.True((await PutAsync(proxy, 1, Timeout.InfiniteTimeSpan)).IsDone);

        OperationReply large = await PutAsync(proxy, 70_000, Patience);
        Assert.Equal((ResponseOutcome.TooLarge, false), (large.Outcome, large.MayHaveTakenEffect));

        OperationReply buffered = await PutAsync(withoutMembers, 1, TimeSpan.FromMilliseconds(10), "lost");
        Assert.Equal((ResponseOutcome.Unknown, true), (buffered.Outcome, buffered.MayHaveTakenEffect));
    }

    private static Task<OperationReply> PutAsync(IActorRef region, int bytes, TimeSpan patience, string space = "orders") => region.Ask<OperationReply>(
        new SpaceOperation(space, SpaceKey.OfText("key"), new StrongWrite(KvCommands.Put("key", new byte[bytes]), patience)), Patience * 2);
}
