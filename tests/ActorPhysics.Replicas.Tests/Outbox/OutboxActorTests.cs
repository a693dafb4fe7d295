using System.Text.Json;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.Runtime;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Core.Space;
using ActorPhysics.Nodes.Replicas.Outbox;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Protocol.Ownership;
using ActorPhysics.Replicas.Tests.Replicas;
using ActorPhysics.Replicas.Tests.StateMachines.Handoffs;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;
using ActorPhysics.Wire.Space;

namespace ActorPhysics.Replicas.Tests.Outbox;

/// <summary>The outbox actor beside a replica that leads, with nobody but the test to tell it that something happened.</summary>
[Trait("Seed", "5.5")]
public sealed class OutboxActorTests : INodeRequests, IEffectCarrier
{
    private readonly ReplicaWorld _world = new(voters: 1, LedgerMachine.Definition, ShardReplica.Keys(KeyRange.All));
    private readonly List<(EffectDelivery Delivery, Action<DeliveryResult> Ended)> _deliveries = [];

    [Fact]
    public void An_effect_that_left_with_its_key_is_not_tried_again_though_its_time_comes_first()
    {
        _world.Elect();
        var outbox = new OutboxActor(
            ActorSettings.WithDefaults(new ActorName("outbox"), _world.Loop, _world.Supervisor), _world.Actor, new OutboxPolicy(), new OutboxHost(new NodeId(1), this, this), randomSeed: 1);
        Apply(1, CommandKind.User, JsonSerializer.SerializeToUtf8Bytes(new Note("a", -1), JsonPayload.Strict));
        outbox.ReplicaMoved();
        _world.Loop.RunUntilIdle();
        Assert.Single(_deliveries).Ended(DeliveryResult.Failed("nobody answers"));
        _world.Loop.RunUntilIdle();

        var taker = new HandoffParty(new GroupId(2), new GroupIncarnation(8));
        Apply(2, CommandKind.HandOut, HandoffCodec.Encode(new HandOut(new HandoffId(1), ShardReplica.Space, ConfigEpoch.Founding, KeyRange.All, taker, new ShardMapVersion(2))));
        Assert.Empty(_world.Actor.Outbox.Pending);
        _world.Loop.Advance(TimeSpan.FromSeconds(1));

        Assert.Empty(_world.Failures.Failures);
        Assert.Single(_deliveries);
    }

    void INodeRequests.Ask(NodeId node, GroupId group, RequestKind kind, ReadOnlySpan<byte> operation, TimeSpan patience, Action<PeerAnswer> answer) =>
        throw new InvalidOperationException("no effect ends in these tests");

    void IEffectCarrier.Carry(EffectDelivery delivery, Action<DeliveryResult> ended) => _deliveries.Add((delivery, ended));

    private void Apply(ulong request, CommandKind kind, byte[] payload)
    {
        Assert.True(_world.Offer(request, kind, payload));
        _world.Loop.RunUntilIdle();
        _world.MakeDurable();
    }
}
