using System.Text;
using System.Text.Json;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Replicas.Tests.Replicas;
using ActorPhysics.Replicas.Tests.StateMachines.Handoffs;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Outbox;
using static ActorPhysics.Replicas.Tests.StateMachines.Handoffs.ShardReplica;

namespace ActorPhysics.Replicas.Tests.StateMachines.Outbox;

[Trait("Seed", "5.5")]
public sealed class OutboxPartTests
{
    private readonly ShardReplica _group = new(LedgerMachine.Definition, new GroupId(1), Keys(KeyRange.All));

    [Fact]
    public void An_effect_is_owed_from_the_entry_of_its_command_on_and_named_after_it()
    {
        _group.State.Incarnation = new GroupIncarnation(9);
        _group.Note("a", 1);
        _group.Note("a", -2);

        OwedEffect owed = Assert.Single(_group.State.Outbox.Pending.Values);
        Assert.Equal(new EffectId(new GroupIncarnation(9), _group.State.Applied, EntryOrdinal.First, 0), owed.Effect.Id);
        Assert.Equal(("world", "a", "a-2"), (owed.Effect.Destination, owed.Effect.OrderingKey, TextOf(owed.Effect)));
        Assert.Equal(_group.State.Applied, owed.Owed);
    }

    [Fact]
    public void A_prepared_transaction_keeps_the_keys_of_its_effects_in_a_new_incarnation()
    {
        _group.Now = 1_000;
        _group.Apply(CommandKind.Prepare, TestParts.Prepare(1, JsonSerializer.SerializeToUtf8Bytes(new Note("k", -1), JsonPayload.Strict)));
        _group.State.BeginIncarnation(new ConfigEpoch(5), former: new GroupIncarnation(9));
        _group.Restart();
        _group.State.Incarnation = new GroupIncarnation(10);

        _group.Apply(CommandKind.Finish, TestParts.Commit(1));
        _group.Note("k", -2);

        Assert.Equal([9UL, 10UL], _group.State.Outbox.Pending.Values.Select(owed => owed.Effect.Id.Incarnation.Value));
    }

    [Fact]
    public void A_repeated_command_has_no_second_effect()
    {
        SessionId session = _group.Open(nonce: 3);
        _group.Note("a", -1, session, sequence: 1);
        Assert.True(_group.Note("a", -1, session, sequence: 1).Repeated);
        Assert.Single(_group.State.Outbox.Pending);
    }

    [Fact]
    public void A_told_end_takes_the_effect_out_however_often_it_is_told()
    {
        _group.Note("a", -1);
        _group.Note("a", -2);
        byte[] end = OutboxCodec.Encode(OutboxOrder.End([EffectEnd.Delivered(0)]));

        Assert.Equal((1, 0), (Changed(end), Changed(end)));
        Assert.Equal("a-2", TextOf(Assert.Single(_group.State.Outbox.Pending.Values).Effect));
    }

    [Fact]
    public void What_was_given_up_is_kept_until_a_person_asks_for_it_again_or_drops_it()
    {
        _group.Note("a", -1);
        _group.Note("b", -1);
        EffectId[] ids = [.. _group.State.Outbox.Pending.Values.Select(owed => owed.Effect.Id)];
        Changed(OutboxCodec.Encode(OutboxOrder.End([new EffectEnd(0, false, 7, "no such account"), new EffectEnd(1, false, 1, "closed")])));
        Assert.Equal((0, 2), (_group.State.Outbox.Pending.Count, _group.State.Outbox.Dead.Count));
        Assert.Equal((7U, "no such account"), (_group.State.Outbox.Dead[ids[0]].Attempts, _group.State.Outbox.Dead[ids[0]].Reason));

        Assert.Equal(1, Changed(OutboxCodec.Encode(OutboxOrder.Requeue(ids[0]))));
        Assert.Equal(1, Changed(OutboxCodec.Encode(OutboxOrder.Drop(ids[1], ids[0]))));

        OwedEffect again = Assert.Single(_group.State.Outbox.Pending.Values);
        Assert.Equal((ids[0], 2UL), (again.Effect.Id, again.Number));
        Assert.Empty(_group.State.Outbox.Dead);
    }

    [Fact]
    [Trait("Pitfall", "26")]
    public void Snapshots_carry_what_is_owed_and_those_of_groups_without_effects_stay_as_they_were()
    {
        _group.Note("a", 1);
        byte[] without = _group.Snapshot();
        Assert.Equal(2, without[8]);
        _group.Note("a", -1);
        _group.Note("b", -1);
        Changed(OutboxCodec.Encode(OutboxOrder.End([new EffectEnd(0, false, 7, "no")])));
        Assert.Equal(3, _group.Snapshot()[8]);

        OutboxState before = _group.State.Outbox;
        _group.Restart();

        Assert.Equal("b-1", TextOf(Assert.Single(_group.State.Outbox.Pending.Values).Effect));
        Assert.Equal((before.Next, before.PendingBytes, before.Runs), (_group.State.Outbox.Next, _group.State.Outbox.PendingBytes, _group.State.Outbox.Runs));
        Assert.Equal("no", Assert.Single(_group.State.Outbox.Dead.Values).Reason);
    }

    [Fact]
    public void Effects_go_with_the_keys_of_their_commands_and_keep_their_names()
    {
        var taker = new ShardReplica(LedgerMachine.Definition, new GroupId(2), Keys(null));
        _group.Note("a", -1);
        _group.Note("m", -1);
        _group.Note("n", -1);
        _group.Note("m", -2);
        EffectId[] names = [.. _group.State.Outbox.Pending.Values.Where(owed => owed.Effect.OrderingKey != "a").Select(owed => owed.Effect.Id)];

        _group.Give(1, Range("k", null), taker, 2);

        Assert.Equal("a-1", TextOf(Assert.Single(_group.State.Outbox.Pending.Values).Effect));
        Assert.Equal(["m-1", "n-1", "m-2"], taker.State.Outbox.Pending.Values.Select(owed => TextOf(owed.Effect)));
        Assert.Equal(names, taker.State.Outbox.Pending.Values.Select(owed => owed.Effect.Id));
        Assert.All(taker.State.Outbox.Pending.Values, owed => Assert.Equal(taker.State.Applied, owed.Owed));
    }

    [Fact]
    public void Different_effects_of_equal_commands_part_the_digests()
    {
        var other = new ShardReplica(LedgerMachine.Definition, new GroupId(1), Keys(KeyRange.All));
        other.State.Incarnation = new GroupIncarnation(1);
        _group.Note("a", -1);
        other.Note("a", -1);
        Assert.NotEqual(_group.State.Digest, other.State.Digest);
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void While_too_much_is_owed_commands_are_turned_away_and_may_come_again()
    {
        SessionId session = _group.Open(nonce: 3);
        for (int i = 0; i < OutboxState.MostPending; i++)
        {
            _group.Note($"k{i % 1000}", -1);
            _group.Log.Clear();
        }

        Assert.Equal(CommandStatus.OutboxFull, _group.Note("a", 5, session, sequence: 1).Status);
        Changed(OutboxCodec.Encode(OutboxOrder.End([EffectEnd.Delivered(0)])));
        Told told = _group.Note("a", 5, session, sequence: 1);
        Assert.Equal((CommandStatus.Applied, false), (told.Status, told.Repeated));
    }

    [Fact]
    public void A_test_of_a_machine_sees_what_it_asks_for()
    {
        var asked = new EffectBuffer();
        new LedgerMachine().Apply(new ApplyContext { Effects = asked }, new Note("a", -1));
        Assert.Equal("world", Assert.Single(asked.Emitted).Destination);
    }

    private int Changed(byte[] order)
    {
        Told told = _group.Apply(CommandKind.Outbox, order);
        Assert.True(OutboxCodec.TryDecodeAnswer(told.Result, out int changed));
        return changed;
    }

    private static string TextOf(OutboundEffect effect) => Encoding.UTF8.GetString(effect.Payload.Span);
}
