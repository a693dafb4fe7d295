using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Outbox;

namespace ActorPhysics.Actors.StateMachines;

/// <content>What commands add to the outbox and remove from it.</content>
public sealed partial class ReplicatedState
{
    private CommandStatus ObeyOutboxOrder(in ApplyContext context, in CommandView command, AppliedBatch results)
    {
        if (command.Kind == CommandKind.ControlOutbox)
        {
            return ObeyOutboxControl(context, command, results);
        }

        if (!OutboxCodec.TryDecode(command.Payload, out OutboxOrder? order))
        {
            results.Results.Write("The order cannot be read."u8);
            return CommandStatus.Refused;
        }

        results.Results.Write(OutboxControlCodec.EncodeAnswer(ObeyEverywhere(order, context)));
        return CommandStatus.Applied;
    }

    private void RunDueWork(in ApplyContext context)
    {
        if (_machine is not ITimedMachine timed)
        {
            return;
        }

        timed.OnTime(context.Time);
        timed.OnEntryOfTime(context);
        foreach ((SpaceKey owner, EmittedEffect effect) in Outbox.TakesTimers && !HasScheduler ? timed.TakeDueEffects(context.Time) : [])
        {
            _parts.Outbox.Emitted.Add(effect);
            _parts.Outbox.TakeEmitted(context, _keys is null ? null : owner);
        }
    }

    /// <summary>What a command that took effect asked of the outside world is owed from now on, and belongs to the command's key.</summary>
    private void TakeEffects(in ApplyContext context, ReadOnlySpan<byte> command)
    {
        ReadOnlySpan<byte> key = default;
        bool hasKey = _keys is not null && (_machine is not IPartitionedStateMachine partitioned || partitioned.TryGetKey(command, out key));
        _digester?.AddEffects(_parts.Outbox.Emitted.Emitted);
        NoteEmitter(command);
        _parts.Outbox.TakeEmitted(context, hasKey ? new SpaceKey([.. key]) : null);
    }
}
