using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Space;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Replicas.Tests.StateMachines.Handoffs;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Replicas.Tests.StateMachines.Outbox;

/// <summary>After a restore or a forced recovery, every destination waits for its release.</summary>
public sealed class RewindHoldTests
{
    private static readonly string[] Queues = [OwedQueues.Timers, OwedQueues.Messages, "cards", "mail"];

    private static readonly DestinationPolicies MailIsSent = new(_ => new OutboxPolicy(), () => 1)
    {
        SentAfterRewind = ["mail"],
    };

    private readonly ShardReplica _group =
        new(LedgerMachine.Definition, new GroupId(1), ShardReplica.Keys(KeyRange.All)) { Now = 1_000 };

    private PausedQueues Stored => _group.State.Outbox.Paused;

    [Fact]
    public void The_hold_outlasts_a_snapshot_and_ends_for_one_destination_or_for_all()
    {
        Rewind(generation: 5);
        Assert.Equal(["cards", "mail"], Queues.Where(Stored.Contains));

        Release(new ReleaseRewinds { Queue = "cards" });
        _group.Restart();
        Assert.Equal(["mail"], Queues.Where(Stored.Contains));

        Apply(new SetPaused(Queue: null, IsPaused: false));
        Assert.Equal(["mail"], Queues.Where(Stored.Contains));

        Release(new ReleaseRewinds());
        Assert.True(Stored.IsEmpty);
    }

    [Fact]
    public void A_second_rewind_holds_what_was_released_and_keeps_the_pauses_of_an_operator()
    {
        Rewind(generation: 5);
        Release(new ReleaseRewinds { Queue = "cards" });
        Apply(new SetPaused(OwedQueues.Timers, IsPaused: true));

        Rewind(generation: 6);

        Assert.Equal([OwedQueues.Timers, "cards", "mail"], Queues.Where(Stored.Contains));
    }

    [Fact]
    public void A_policy_waives_the_hold_but_no_pause()
    {
        Rewind(generation: 5);
        Assert.Equal(["cards"], Queues.Where(MailIsSent.InForce(Stored).Contains));

        var pause = new SetPaused("mail", IsPaused: true);
        Assert.False(pause.IsInForce(Stored));
        Apply(pause);
        Assert.Equal(["cards", "mail"], Queues.Where(MailIsSent.InForce(Stored).Contains));
    }

    [Fact]
    public void Keys_that_change_their_group_stay_held()
    {
        PausedQueues held = PausedQueues.None.Rewound(lostFrom: default);
        using var parcel = new MemoryStream();
        OutboxFormat.Write(held.Releasing(["cards"]), parcel);
        parcel.Position = 0;

        OutboxFormat.ReadMoving(parcel, out PausedQueues arrived);

        Assert.Equal(["mail"], Queues.Where(PausedQueues.None.Union(arrived).Contains));
        Assert.Equal(["mail"], Queues.Where(arrived.Union(PausedQueues.None).Contains));
        Assert.Equal(["cards", "mail"], Queues.Where(held.Releasing(["mail"]).Union(arrived).Contains));
    }

    private void Rewind(ulong generation) =>
        _group.State.BeginIncarnation(new ConfigEpoch(generation), _group.State.Incarnation);

    private void Release(ReleaseRewinds order) =>
        _group.Apply(CommandKind.ControlOutbox, OutboxControlCodec.Encode(order));

    private void Apply(SetPaused control) => _group.Apply(CommandKind.ControlOutbox, OutboxControlCodec.Encode(control));
}
