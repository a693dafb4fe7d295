using ActorPhysics.Akka.Loops;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Core.Coordinates;
using Akka.Actor;
using Akka.TestKit.Xunit2;

namespace ActorPhysics.Akka.Tests.Nodes;

public sealed class PeerOutboxTests() : TestKit("akka.test.single-expect-default = 60 s")
{
    private static readonly NodeId Peer = new(1);

    [Fact]
    public async Task One_turn_makes_one_bounded_message_but_not_for_an_earlier_release()
    {
        var loop = new ActorLoop(ActorRefs.Nobody, Sys.Log);
        var outbox = new PeerOutbox(loop, new NodeRoster((ExtendedActorSystem)Sys, Peer, TestActor, [new(Peer, "peer", "127.0.0.1:1")]), "shop");
        void Turn(int[] sizes)
        {
            outbox.Send(Peer, new NodeRequest(Peer, default, new byte[9], "shop"));
            Array.ForEach(sizes, size => outbox.Send(Peer, new GroupId((ulong)size), new byte[size]));
        }

        outbox.NotePeer(Peer, takesBatches: true);
        loop.Iterate<int[]>(Turn, [1, 2, 40_000, 50_000]);
        PeerBatch batch = await ExpectMsgAsync<PeerBatch>();
        Assert.Equal([1, 2, 40_000, 9], batch.Lines.Concat(batch.Requests).Select(item => item.Length));
        Assert.Equal(50_000, (await ExpectMsgAsync<LineParcel>()).Body.Length);

        var released = (LineParcel)PhysicsSerializer.Deserialize([0x08, 0x01], "line.1");
        outbox.NotePeer(released.From, released.TakesBatches);
        loop.Iterate<int[]>(Turn, [7]);
        await ExpectMsgAsync<NodeRequest>();
        Assert.Equal(new GroupId(7), (await ExpectMsgAsync<LineParcel>()).Group);
    }

    [Fact]
    public async Task Calls_share_a_message_only_with_a_peer_that_says_that_it_reads_them()
    {
        var loop = new ActorLoop(ActorRefs.Nobody, Sys.Log);
        var roster = new NodeRoster((ExtendedActorSystem)Sys, Peer, TestActor, [new(Peer, "peer", "127.0.0.1:1")]);
        var outbox = new PeerOutbox(loop, roster, "shop");
        var calls = new PeerCalls((ExtendedActorSystem)Sys, roster, outbox);
        void Turn(bool takesCalls)
        {
            outbox.NotePeer(Peer, takesBatches: true, takesCalls);
            outbox.Send(Peer, new GroupId(1), new byte[3]);
            calls.Send(new OutgoingRequests(TestActor, Link: 7, new RequestBatch(new GroupId(1), [new byte[4], new byte[5]]), Bytes: 9), TestActor);
        }

        loop.Iterate(Turn, true);
        PeerBatch batch = PhysicsSerializer.ReadPeerBatch(PhysicsSerializer.Serialize(await ExpectMsgAsync<PeerBatch>()));
        Assert.Equal([3, 4, 5], batch.Lines.Concat(Assert.Single(batch.Calls, call => call.Link == 7).Requests).Select(item => item.Length));

        PeerBatch released = PhysicsSerializer.ReadPeerBatch([0x08, 0x01]);
        loop.Iterate(Turn, released.TakesCalls);
        Assert.Equal(2, (await ExpectMsgAsync<RequestBatch>()).Requests.Length);
        await ExpectMsgAsync<LineParcel>();
    }
}
