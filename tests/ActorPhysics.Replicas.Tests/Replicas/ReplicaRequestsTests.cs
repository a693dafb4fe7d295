using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Nodes.Replicas.Requests;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Replicas.Tests.Replicas;

public sealed class ReplicaRequestsTests
{
    private readonly ReplicaWorld _world = new(voters: 1);
    private readonly ReplicaRequests _requests = new(maxCommandBytes: 64, node => node.Value == 1);

    public ReplicaRequestsTests() => _world.Elect();

    [Theory]
    [InlineData(CommandKind.HandOut, false, ResponseOutcome.NotAuthorized)]
    [InlineData(CommandKind.HandOut, true, null)]
    [InlineData(CommandKind.NoteTime, false, null)]
    [InlineData(CommandKind.RewindTime, true, ResponseOutcome.BadRequest)]
    [InlineData(CommandKind.User, false, ResponseOutcome.BadRequest)]
    [InlineData((CommandKind)99, true, ResponseOutcome.BadRequest)]
    public void What_nodes_order_is_refused_to_clients(CommandKind kind, bool isNode, ResponseOutcome? refusal) =>
        Assert.Equal(refusal, Offer(RequestKind.Command, Command(kind, bytes: 8), isNode));

    [Fact]
    public void A_command_that_is_too_large_is_refused_at_the_door() =>
        Assert.Equal(ResponseOutcome.TooLarge, Offer(RequestKind.Command, Command(CommandKind.User, bytes: 64)));

    [Theory]
    [InlineData(1, null)]
    [InlineData(7, ResponseOutcome.BadRequest)]
    public void A_change_of_members_names_only_nodes_that_are_known(ulong node, ResponseOutcome? refusal)
    {
        ReplicaId[] replicas = [new(1), new(2)];
        var target = new MembershipTarget(
            [new Member(replicas[0], new NodeId(1), MemberRole.Voter), new Member(replicas[1], new NodeId(node), MemberRole.Voter)], new MajorityRule([.. replicas]));

        byte[] operation = ProtoEncoding.ToArray<ChangeMembershipOperation.Encoder, ChangeMembershipOperation>(new ChangeMembershipOperation(ConfigEpoch.Founding, target));

        Assert.Equal(refusal, Offer(RequestKind.ChangeMembership, operation));
    }

    [Fact]
    public void A_leader_hands_over_to_members_only() =>
        Assert.Equal(
            ResponseOutcome.BadRequest,
            Offer(RequestKind.TransferLeadership, ProtoEncoding.ToArray<TransferOperation.Encoder, TransferOperation>(new TransferOperation(new NodeId(7)))));

    private static byte[] Command(CommandKind kind, int bytes) =>
        ProtoEncoding.ToArray<CommandView.Encoder, CommandView>(new CommandView { Kind = kind, Payload = new byte[bytes] });

    private ResponseOutcome? Offer(RequestKind kind, byte[] operation, bool isNode = false) =>
        _requests.Offer(_world.Actor, new ClientRequest { Kind = kind, Operation = operation }, new RequestToken(1, 1), isNode)?.Outcome;
}
