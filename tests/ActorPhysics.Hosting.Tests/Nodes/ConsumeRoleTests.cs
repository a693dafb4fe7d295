using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Access;
using ActorPhysics.Nodes.Replicas.StateMachines.BuiltIn;
using ActorPhysics.Nodes.Replicas.StateMachines.Streams;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Protos.Streams;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Hosting.Tests.Nodes;

public sealed class ConsumeRoleTests
{
    private static readonly ByteString Name = ByteString.CopyFromUtf8("name");
    private static readonly byte[] Open = Encode(new() { OpenConsumer = new() { Name = Name } });

    [Fact]
    public void It_allows_no_stream_command_but_opening_and_committing()
    {
        byte[][] others =
        [
            Encode(new() { Append = new() { Events = { new EventRecord { Data = Name } } } }),
            Encode(new() { Fence = new() }),
            Encode(new() { Delete = new() { Through = 1 } }),
            Encode(new() { SetRetention = new() { MaxEvents = 1 } }),
            Encode(new() { DeleteConsumer = Name }),
            Encode(new() { PutBlob = new() { Key = Name } }),
            Encode(new() { DeleteBlobs = Name }),
        ];

        Assert.True(Allows(Open));
        Assert.True(Allows(Encode(new() { Commit = new() { Name = Name } })));
        Assert.All(others, other => Assert.False(Allows(other) || Allows([.. other, .. Open]) || Allows([.. Open, .. other])));
    }

    [Fact]
    public void It_allows_no_command_to_another_machine() => Assert.False(Allows(Open, "events/1", KvMachine.Definition));

    [Fact]
    public void A_node_without_the_group_may_send_a_consumer_elsewhere() => Assert.True(Allows(Open, group: null, machine: null));

    private static byte[] Encode(StreamRequest request) => new StreamRequest(request) { Stream = Name }.ToByteArray();

    private static bool Allows(byte[] payload) => Allows(payload, "events/1", StreamMachine.Definition);

    private static bool Allows(byte[] payload, string? group, StateMachineDefinition? machine)
    {
        var policy = new AccessPolicy(PeerCertificate.None, [new AccessGrant { Client = "*", Role = AccessRole.Consume, Space = "events" }], new GroupId(2));
        byte[] command = ProtoEncoding.ToArray<CommandView.Encoder, CommandView>(new CommandView { Payload = payload });
        return policy.Check(new ClientRequest { Group = new GroupId(3), Kind = RequestKind.Command, Operation = command }, group, machine) is null;
    }
}
