using ActorPhysics.Akka.Messages;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Requests;
using Akka.Actor;

namespace ActorPhysics.Akka.Tests.Messages;

public sealed class PhysicsSerializerTests : IDisposable
{
    private static readonly byte[] Bytes = [1, 2, 3];
    private static readonly byte[] Proof = [4, 5];

    private readonly ActorSystem _system = ActorSystem.Create("serializer", ClusterProvider.Settings);
    private readonly PhysicsSerializer _serializer;

    public PhysicsSerializerTests() => _serializer = new PhysicsSerializer((ExtendedActorSystem)_system);

    public void Dispose() => _system.Dispose();

    [Fact]
    public void Every_message_of_the_library_comes_back_as_it_was()
    {
        IPhysicsMessage[] messages =
        [
            new LineParcel(new NodeId(1), new GroupId(2), Bytes),
            new NodeRequest(new NodeId(1), new GroupId(2), Bytes, "shop") { FormerAddresses = ["127.0.0.1:7101"] },
            new PeerBatch(new NodeId(1), "shop", TimeSpan.FromSeconds(1), [Bytes, Proof], [Bytes]) { Calls = [new(7, [Bytes], null), new(8, [], new([new NodeResponse(Bytes, Proof)]))] },
            new NodeResponse(Bytes, Bytes),
            new NodeResponse(Bytes, Bytes, TakesBatches: false),
            new RequestBatch(new GroupId(2), [Bytes, Bytes], "shop"),
            new ResponseBatch([new NodeResponse(Bytes, default), new NodeResponse(Bytes, Proof), new NodeResponse(Bytes, Proof), new NodeResponse(Bytes, Bytes)]),
            new StrongWrite(Bytes, TimeSpan.FromSeconds(3)),
            new GroupRead(Bytes, TimeSpan.FromSeconds(3), ConsistencyLevel.LeaseRead),
            new SpaceOperation("orders", SpaceKey.OfText("key"), new StrongWrite(Bytes, TimeSpan.FromSeconds(3))),
            new SpaceOperation("orders", SpaceKey.OfText("key"), new GroupRead(Bytes, TimeSpan.FromSeconds(3))),
            new SpaceOperation("orders", SpaceKey.OfText("key"), new GroupOrder(Wire.Commands.CommandKind.Prepare, Bytes, TimeSpan.FromSeconds(3))),
            new GroupOrder(Wire.Commands.CommandKind.Outbox, Bytes, TimeSpan.FromSeconds(3)),
            new OutboxRead(Bytes, TimeSpan.FromSeconds(3)),
            new OperationReply(ResponseOutcome.Unknown, MayHaveTakenEffect: true) { Result = Bytes, Proof = Bytes, Detail = "why", Level = ConsistencyLevel.StrongWrite },
            new StrongWrite(Bytes, TimeSpan.FromSeconds(3)) { Token = CausalToken.Empty },
            new GroupRead(Bytes, TimeSpan.FromSeconds(3), ConsistencyLevel.BoundedStaleness) { Within = TimeSpan.FromSeconds(2), WithinEntries = 4, Token = CausalToken.Empty },
            new WeakWrite(Bytes, TimeSpan.FromSeconds(3)),
            new AskFate(new WeakWriteTicket(new GroupId(2), new NodeId(1), 9), TimeSpan.FromSeconds(3)),
            new SpaceOperation("orders", SpaceKey.OfText("key"), new WeakWrite(Bytes, TimeSpan.FromSeconds(3))),
            new OperationReply(ResponseOutcome.Ok, MayHaveTakenEffect: false) { KnownLagEntries = 3, ProofAge = TimeSpan.FromSeconds(1), Token = CausalToken.Empty },
            new AskReplica(new GroupId(2)),
            new ReplicaPicture(
                new NodeId(1), new GroupId(2), new ReplicaId(3), 4, Protocol.Line.LineRole.Leader, new LeaderEpoch(5), new NodeId(1),
                new Coordinate(new GroupId(2), new ConfigEpoch(1), new LeaderEpoch(5), new LogIndex(6)), new Actors.StateMachines.StateDigest(7), "why"),
            new CertifiedReply(new("result", default, default, default, ConsistencyLevel.StrongRead, Proof, KnownLagEntries: 0)),
            new AskReplicas(),
            new ReplicaPictures([]),
            new IncarnationBegan(7, "a system"),
            new RecordsAppended(7, new JournalSequence(5), [new JournalRecord(Bytes, true), new JournalRecord(Bytes, false)]),
            new RecordsDiscarded(7, new JournalSequence(5), new JournalSequence(3), Bytes, VoidThrough: 4),
            new SnapshotPart(Bytes),
            new StoredManifest(new byte[] { 1, 2 }),
            new SnapshotCatalogue([new SnapshotEntry(new LogPosition(new LeaderEpoch(1), new LogIndex(2)), 3, IsComplete: true, Bytes, 4, 5, default)]),
            new RegistryChanged(new byte[] { 1, 2 }, ReplacesAll: true),
            new ClientAddress("127.0.0.1:7101", WantsReply: true, LinkRun: new(9)),
            new PageWritten(new GroupId(2), new HostingPage(null, new ReplicaId(3), new ReplicaId(4), new GroupIncarnation(5))),
        ];

        Type[] all = [.. typeof(IPhysicsMessage).Assembly.GetTypes().Where(type => type.IsAssignableTo(typeof(IPhysicsMessage)) && type is { IsAbstract: false, IsInterface: false })];
        Assert.Empty(all.Except(messages.Select(message => message.GetType())));
        Assert.All(messages, message =>
        {
            byte[] encoded = _serializer.ToBinary(message);
            object decoded = _serializer.FromBinary(encoded, _serializer.Manifest(message));
            Assert.Equal(message.GetType(), decoded.GetType());
            Assert.Equal(encoded, _serializer.ToBinary(decoded));

            // What is never written is missing on both sides of that. (The text of a list names its type, which differs.)
            Assert.True(message is RecordsAppended || $"{message}" == $"{decoded}", $"{message} became {decoded}");
        });
    }

    [Fact]
    [Trait("Pitfall", "61")]
    public void Nothing_is_read_or_written_that_is_not_listed()
    {
        Assert.ThrowsAny<Exception>(() => _serializer.FromBinary(Bytes, "System.Diagnostics.Process, System"));
        Assert.Throws<ArgumentException>(() => _serializer.ToBinary("a text"));
    }
}
