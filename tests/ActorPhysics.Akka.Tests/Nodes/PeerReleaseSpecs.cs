using System.Buffers;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;
using Akka.Actor;
using Akka.Configuration;
using Akka.TestKit.Xunit2;

namespace ActorPhysics.Akka.Tests.Nodes;

/// <summary>The test plays the second node of a cluster.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class PeerReleaseSpecs
{
    private static readonly NodeId Peer = new(2);
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    [Fact]
    public async Task A_peer_from_before_the_previous_release_is_ignored_until_it_is_upgraded()
    {
        Config settings = ConfigurationFactory.ParseString(ClusterProvider.Settings);
        using var peer = new TestKit(ActorSystem.Create("specs", settings.WithFallback(PhysicsSettings.Reference)));
        IActorRef listener = peer.TestActor;
        IActorRef door = peer.Sys.ActorOf(Props.Create(() => new Forwarder(listener)), PhysicsNode.ActorName);
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(1, "actorphysics.groups = []");
        await cluster.KillAsync(1);
        cluster.Edit = $$"""
            actorphysics.cluster.nodes = [
              { id = 1, address = "127.0.0.1:{{cluster.AddressOf(1).Port}}" }
              { id = 2, address = "127.0.0.1:{{((ExtendedActorSystem)peer.Sys).Provider.DefaultAddress.Port}}" }
            ]
            actorphysics.groups = [ { id = 1, members = [1, 2] } ]
            """;
        await cluster.StartNodeAsync(1);
        await peer.FishForMessageAsync(message => message is LineParcel, Patience);
        IActorRef node = peer.LastSender;

        // The first message of the peer has it asked, and a refusal has it asked again.
        Request(from: Peer, id: 1);
        await AnswerAsync("actorphysics 0.5.0.0");
        await AnswerAsync("actorphysics 0.5.0.0");
        Request(from: Peer, id: 2);
        Request(from: default, id: 3);
        Assert.Equal(3ul, await NextAnsweredAsync(after: 1));

        // The node takes the verdict in a later turn, so the peer repeats its request as a real one would.
        await AnswerAsync("actorphysics 0.6.0.0");
        for (ulong id = 4, answered = 0; answered % 2 == 1 || answered == 0; id += 2)
        {
            Assert.InRange(id, 4ul, 1000ul);
            Request(from: Peer, id);
            Request(from: default, id + 1);
            answered = await NextAnsweredAsync(after: id - 1);
        }

        void Request(NodeId from, ulong id)
        {
            var request = new ClientRequest { RequestId = new RequestId(id), Kind = RequestKind.Status };
            byte[] encoded = ProtoEncoding.ToArray<ClientRequest.Encoder, ClientRequest>(request);
            node.Tell(new NodeRequest(from, default, encoded), door);
        }

        async Task AnswerAsync(string software)
        {
            await peer.FishForMessageAsync(message => message is NodeRequest { From.Value: 0 }, Patience);
            var status = new NodeStatus(Peer, default, default, software, []);
            var encoded = new ArrayBufferWriter<byte>();
            status.WriteTo(encoded);
            peer.LastSender.Tell(NodeResponse.Of(new ClientResponse { Result = encoded.WrittenSpan }), door);
        }

        async Task<ulong> NextAnsweredAsync(ulong after) =>
            IdOf(await peer.FishForMessageAsync(message => IdOf(message) > after, Patience));
    }

    private static ulong IdOf(object message) =>
        message is NodeResponse answer && ClientResponse.TryRead(answer.Response.Span, out ClientResponse response)
            ? response.RequestId.Value
            : 0;

    private sealed class Forwarder(IActorRef target) : UntypedActor
    {
        protected override void OnReceive(object message) => target.Forward(message);
    }
}
