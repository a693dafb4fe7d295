using System.Text;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Outbox;
using ActorPhysics.Nodes.Replicas.Requests;
using ActorPhysics.Protocol.Identity;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Replicas.Tests.Replicas;
using ActorPhysics.Replicas.Tests.StateMachines.Handoffs;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Requests;
using static ActorPhysics.Replicas.Tests.StateMachines.Handoffs.ShardReplica;

namespace ActorPhysics.Replicas.Tests.StateMachines.Outbox;

/// <summary>What an operator sees and does, in the outbox and in a machine's own store.</summary>
[Trait("Seed", "5.5")]
public sealed class OutboxControlTests
{
    private readonly ShardReplica _group = new(OwingMachine.Definition, new GroupId(1), keys: null) { Now = 100 };

    private OwingMachine Store => (OwingMachine)_group.State.Machine;

    [Fact]
    public void A_page_joins_the_outbox_with_the_store()
    {
        FillBoth();
        Emit("cards");
        Store.Pending.Add(Stored(9, "cards", "", time: 40));
        Store.Pending.Add(Stored(10, OwedQueues.Messages, "", time: 30));
        Pause(_group, "mail");

        Assert.True(OutboxPage.TryDecode(OwedWork.ReadPage(_group.State, most: 2, default).Encode(), out OutboxPage? page));

        QueueStatus[] expected =
        [
            new("$timers", 1, 0, new LogTime(30)), new("cards", 2, 4, new LogTime(40)), new("mail", 0, 2, null) { IsPaused = true },
        ];
        Assert.Equal(expected, page.Queues);
        Assert.Equal(expected, OwedWork.ReadQueues(_group.State, default));
        Assert.Equal((3, 6, 2, 2), (page.PendingCount, page.DeadCount, page.Pending.Length, page.Dead.Length));
        Assert.Equal(new LogTime(30), page.Pending[1].Effect.EmittedAt);
    }

    [Theory]
    [InlineData(null, "", "", 100, false, 5, 1)]
    [InlineData(null, "", "", 100, true, 6, 0)]
    [InlineData("cards", "", "", 100, false, 4, 0)]
    [InlineData(null, "order/", "", 100, false, 2, 1)]
    [InlineData(null, "", "declined", 100, false, 3, 0)]
    [InlineData(null, "", "", 2, false, 2, 0)]
    [InlineData("mail", "user/", "declined", 100, false, 0, 0)]
    public void A_filter_requeues_in_both_page_by_page(string? queue, string prefix, string reason, ulong by, bool force, int requeued, int inDoubt)
    {
        FillBoth();
        var filter = new DeadLetterFilter { Queue = queue, KeyPrefix = prefix, Reason = reason, GivenUpBy = new LogTime(by) };

        List<DeadLetterChange> pages = ChangeAll(filter, force ? DeadLetterAction.ForceRequeue : DeadLetterAction.Requeue);

        Assert.Equal((3, requeued, inDoubt), (pages.Count, pages.Sum(page => page.Changed), pages.Sum(page => page.InDoubt)));
        OutboxPage left = OwedWork.ReadPage(_group.State, most: 0, default);
        Assert.Equal((requeued, 6 - requeued), (left.PendingCount, left.DeadCount));
    }

    [Fact]
    public void A_drop_leaves_nothing_pending()
    {
        FillBoth();

        Assert.Equal(6, ChangeAll(new DeadLetterFilter(), DeadLetterAction.Drop).Sum(page => page.Changed));
        Assert.Empty(OwedWork.ReadQueues(_group.State, default));
    }

    [Fact]
    public void An_order_by_ids_reaches_the_store_and_touches_nothing_else()
    {
        FillBoth();
        var order = new OutboxOrder([], [IdOf(1), IdOf(5), _group.State.Outbox.Dead.Keys.Single()], [IdOf(2)]);

        Told told = _group.Apply(CommandKind.Outbox, OutboxCodec.Encode(order));

        Assert.Equal(new DeadLetterChange(3, InDoubt: 1, null), OutboxControlCodec.DecodeAnswer(told.Result));
        Assert.Equal([IdOf(3), IdOf(4), IdOf(5)], Store.Dead.Keys);
        Assert.Equal(IdOf(1), Assert.Single(Store.Pending).Id);
    }

    [Fact]
    public void A_pause_is_in_the_snapshot_and_goes_with_a_split_also_where_nothing_is_owed()
    {
        var giver = new ShardReplica(LedgerMachine.Definition, new GroupId(1), Keys(KeyRange.All));
        var taker = new ShardReplica(LedgerMachine.Definition, new GroupId(2), Keys(null));
        Pause(giver, "cards");
        Pause(taker, "mail");
        giver.Restart();

        giver.Give(1, Range("k", null), taker, 2);

        Assert.Equal(["cards"], giver.State.Outbox.Paused.Exceptions);
        Assert.Equal(["cards", "mail"], taker.State.Outbox.Paused.Exceptions);
    }

    [Fact]
    public void After_a_resume_the_outbox_is_stored_as_before_the_pause()
    {
        Emit("cards");
        byte[] before = Written();
        Pause(_group, queue: null);
        Assert.NotEqual(before, Written());

        _group.Apply(CommandKind.ControlOutbox, OutboxControlCodec.Encode(new SetPaused(Queue: null, IsPaused: false)));
        Assert.Equal(before, Written());

        byte[] Written()
        {
            using var stream = new MemoryStream();
            OutboxFormat.Write(_group.State.Outbox, stream);
            return stream.ToArray();
        }
    }

    [Fact]
    public void A_control_that_makes_no_sense_is_refused()
    {
        Assert.Equal(CommandStatus.Refused, _group.Apply(CommandKind.ControlOutbox, []).Status);
        Assert.Equal(CommandStatus.Refused, _group.Apply(CommandKind.ControlOutbox, [0xff]).Status);
        Assert.Contains("cannot be paused", Pause(_group, OwedQueues.Messages).Text, StringComparison.Ordinal);
        Assert.True(_group.State.Outbox.IsUnused);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_control_is_logged_only_if_every_connected_member_can_apply_it(bool peerCan)
    {
        var world = new ReplicaWorld(voters: 2, OwingMachine.Definition);
        world.ElectWithPeer(new HostReport { MachineVersion = 1, TakesControls = peerCan });
        var pause = new CommandView { Kind = CommandKind.ControlOutbox, Payload = OutboxControlCodec.Encode(new SetPaused("cards", IsPaused: true)) };

        Assert.Equal(peerCan, world.Actor.TryOfferCommand(new RequestToken(1, 1), pause, out Rejection? rejection));
        Assert.Equal(peerCan ? null : true, rejection?.IsTemporary);
    }

    [Fact]
    public void A_new_leader_shows_its_outbox_only_after_it_has_applied_an_entry_of_its_epoch()
    {
        var world = new ReplicaWorld(voters: 2, OwingMachine.Definition);
        world.Elect();
        world.Receive(new PreVoteAnswer(world.FromPeer(default) with { Epoch = LeaderEpoch.None }, new LeaderEpoch(1), granted: true));
        world.MakeDurable();
        world.Receive(new VoteAnswer(world.FromPeer(default), granted: true));
        world.MakeDurable();
        Assert.False(ReplicaRequests.TryReadOutbox(world.Actor, most: 1, default, out _, out RequestRefusal? refusal));
        Assert.Equal(ResponseOutcome.Unavailable, refusal.Outcome);

        world.Receive(new AppendAccepted(world.FromPeer(default), new LogIndex(1)));
        Assert.True(ReplicaRequests.TryReadOutbox(world.Actor, most: 1, default, out _, out _));
    }

    [Fact]
    public void A_failing_store_stops_its_replica_and_not_the_reader()
    {
        var world = new ReplicaWorld(voters: 1, OwingMachine.Definition);
        world.Elect();
        world.Actor.Machine<OwingMachine>().HasFailingDisk = true;

        Assert.Empty(OwedWork.ReadQueues(world.Actor, default));
        Assert.Null(OwedWork.ReadPage(world.Actor, most: 1, default));
        world.Loop.RunUntilIdle();
        Assert.True(world.Actor.IsStopped);
    }

    private static Told Pause(ShardReplica group, string? queue) =>
        group.Apply(CommandKind.ControlOutbox, OutboxControlCodec.Encode(new SetPaused(queue, IsPaused: true)));

    private static EffectId IdOf(uint number) => new(new GroupIncarnation(77), default, default, number);

    private static OutboundEffect Stored(uint number, string destination, string owner, ulong time = 0) =>
        new(IdOf(number), destination, "", default, new LogTime(time), owner == "" ? null : SpaceKey.OfText(owner));

    private void Emit(string destination) => _group.Apply(CommandKind.User, Encoding.UTF8.GetBytes(destination));

    /// <summary>One dead letter in the outbox, and five in the store, each given up at the time of its number.</summary>
    private void FillBoth()
    {
        Emit("cards");
        _group.Apply(CommandKind.Outbox, OutboxCodec.Encode(OutboxOrder.End([new EffectEnd(0, IsDelivered: false, 1, "card declined")])));
        Add(1, "cards", "order/1", "declined");
        Add(2, "cards", "user/1", "timeout");
        Add(3, "mail", "order/2", "timeout");
        Add(4, "cards", "user/2", "declined");
        Add(5, "mail", "order/3", OwingMachine.InDoubt);

        void Add(uint number, string destination, string owner, string reason) =>
            Store.Dead.Add(IdOf(number), new DeadEffect(Stored(number, destination, owner), 1, new LogTime(number), reason));
    }

    private List<DeadLetterChange> ChangeAll(DeadLetterFilter filter, DeadLetterAction action)
    {
        List<DeadLetterChange> pages = [];
        do
        {
            byte[] control = OutboxControlCodec.Encode(new ChangeDeadLetters(filter, action, pages.LastOrDefault().ContinueAfter));
            pages.Add(OutboxControlCodec.DecodeAnswer(_group.Apply(CommandKind.ControlOutbox, control).Result)!.Value);
        }
        while (pages[^1].ContinueAfter is not null);
        return pages;
    }
}
