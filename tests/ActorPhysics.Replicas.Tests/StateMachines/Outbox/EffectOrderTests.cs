using System.Text;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Replicas.Tests.StateMachines.Handoffs;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Outbox;

namespace ActorPhysics.Replicas.Tests.StateMachines.Outbox;

/// <summary>A requeued effect of a state machine does not arrive after later ones with its ordering key.</summary>
public sealed class EffectOrderTests
{
    private readonly ShardReplica _group =
        new(LedgerMachine.Definition, new GroupId(1), ShardReplica.Keys(KeyRange.All)) { Now = 1_000 };

    private IEnumerable<string> Pending =>
        _group.State.Outbox.Pending.Values.Select(owed => Encoding.UTF8.GetString(owed.Effect.Payload.Span));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_effect_that_a_later_one_has_overtaken_needs_force(bool isLaterDelivered)
    {
        RenewSalt();
        GiveUp("a", -1);
        GiveUp("b", -1);
        _group.Note("a", -2);
        if (isLaterDelivered)
        {
            End(isDelivered: true);
        }

        _group.Restart();

        DeadEffect listed = Assert.Single(OutboxPage.Of(_group.State.Outbox, 10).Dead, dead => dead.Reason.Contains("overtaken"));
        Assert.Equal("a", listed.Effect.OrderingKey);
        byte[] byId = OutboxCodec.Encode(OutboxOrder.Requeue(listed.Effect.Id));
        Assert.Equal(new DeadLetterChange(0, 1, null), OutboxControlCodec.DecodeAnswer(_group.Apply(CommandKind.Outbox, byId).Result));
        Assert.Equal(new DeadLetterChange(1, 1, null), Change(DeadLetterAction.Requeue));
        Assert.Equal(new DeadLetterChange(1, 0, null), Change(DeadLetterAction.ForceRequeue));
    }

    [Fact]
    public void Effects_that_have_all_failed_return_in_their_order()
    {
        RenewSalt();
        GiveUp("a", -1);
        GiveUp("a", -2);

        _group.Apply(CommandKind.Outbox, OutboxCodec.Encode(OutboxOrder.Requeue([.. _group.State.Outbox.Dead.Keys.Reverse()])));

        Assert.Equal(["a-1", "a-2"], Pending);
    }

    [Fact]
    public void The_log_of_an_earlier_release_requeues_as_it_did()
    {
        GiveUp("a", -1);
        _group.Note("a", -2);

        Assert.Equal(new DeadLetterChange(1, 0, null), Change(DeadLetterAction.Requeue));
    }

    private void RenewSalt() => _group.Apply(new CommandView { Kind = CommandKind.NoteTime, EffectSalt = 1, RenewsSalt = true });

    private void GiveUp(string key, int operation)
    {
        _group.Note(key, operation);
        End(isDelivered: false);
    }

    private void End(bool isDelivered)
    {
        var end = new EffectEnd(_group.State.Outbox.Pending.Keys.Last(), isDelivered, 1, "refused");
        _group.Apply(CommandKind.Outbox, OutboxCodec.Encode(OutboxOrder.End([end])));
    }

    private DeadLetterChange? Change(DeadLetterAction action)
    {
        byte[] control = OutboxControlCodec.Encode(new ChangeDeadLetters(DeadLetterFilter.All, action, After: null));
        return OutboxControlCodec.DecodeAnswer(_group.Apply(CommandKind.ControlOutbox, control).Result);
    }
}
