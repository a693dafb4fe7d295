using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Configuration;
using Akka.TestKit.Xunit2;

namespace ActorPhysics.Akka.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class OverloadSpecs
{
    [Fact]
    public async Task A_node_with_many_active_groups_tells_its_peers_to_wait_longer()
    {
        // The peer only listens, so all groups keep asking for votes.
        using var peer = new TestKit(ActorSystem.Create("specs", ConfigurationFactory.ParseString(ClusterProvider.Settings)
            .WithFallback(PhysicsSettings.Reference)));
        IActorRef listener = peer.TestActor;
        peer.Sys.ActorOf(Props.Create(() => new Forwarder(listener)), PhysicsNode.ActorName);
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(1, "actorphysics.groups = []");
        await cluster.KillAsync(1);
        cluster.Edit = $$"""
            actorphysics.cluster.nodes = [
              { id = 1, address = "127.0.0.1:{{cluster.AddressOf(1).Port}}" }
              { id = 2, address = "127.0.0.1:{{((ExtendedActorSystem)peer.Sys).Provider.DefaultAddress.Port}}" }
            ]
            actorphysics.groups = [ {{string.Join(", ", Enumerable.Range(1, 100).Select(id => $"{{ id = {id}, members = [1, 2] }}"))}} ]
            """;

        await cluster.StartNodeAsync(1);

        LineParcel message = await peer.FishForMessageAsync<LineParcel>(parcel => parcel.LoadDelay >= TimeSpan.FromMilliseconds(100), TimeSpan.FromMinutes(1));
        Assert.Equal(new NodeId(1), message.From);
    }

    private sealed class Forwarder(IActorRef target) : UntypedActor
    {
        protected override void OnReceive(object message) => target.Forward(message);
    }
}
