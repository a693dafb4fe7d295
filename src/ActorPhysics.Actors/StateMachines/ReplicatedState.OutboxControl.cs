using System.Collections.Immutable;
using System.Text;
using ActorPhysics.Actors.StateMachines.Entities;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Outbox;

namespace ActorPhysics.Actors.StateMachines;

/// <content>What operators do to owed work, in the outbox and in the store of an <see cref="IOwingMachine"/>. See docs/design/outbox.md.</content>
public sealed partial class ReplicatedState
{
    /// <summary>Whether the group's machine can emit effects at all.</summary>
    internal bool CanHaveEffects => !Definition.IsBuiltIn || _machine is EntityMachine;

    /// <summary>Pauses every queue of a restored group, until an operator resumes it.</summary>
    internal void HoldEffects() => SetPauses(PausedQueues.All);

    private void SetPauses(PausedQueues paused)
    {
        if (CanHaveEffects)
        {
            _parts.Outbox.Pause(paused);
        }
    }

    private CommandStatus ObeyOutboxControl(in ApplyContext context, in CommandView command, AppliedBatch results)
    {
        switch (OutboxControlCodec.Decode(command.Payload))
        {
            case SetPaused pause when pause.ObjectionIn(Outbox.Paused) is { } objection:
                results.Results.Write(Encoding.UTF8.GetBytes(objection));
                return CommandStatus.Refused;
            case SetPaused pause:
                SetPauses(pause.ApplyTo(Outbox.Paused));
                return CommandStatus.Applied;
            case ChangeDeadLetters change:
                results.Results.Write(OutboxControlCodec.EncodeAnswer(ChangeDead(change, context)));
                return CommandStatus.Applied;
            default:
                results.Results.Write("The order cannot be read."u8);
                return CommandStatus.Refused;
        }
    }

    /// <summary>The outbox has a bounded number of dead letters, so the first page covers all of them.</summary>
    private DeadLetterChange ChangeDead(ChangeDeadLetters change, in ApplyContext context)
    {
        int changed = 0;
        if (change.After is null)
        {
            ImmutableArray<EffectId> chosen = [.. Outbox.Dead.Values.Where(change.Filter.Matches).Select(dead => dead.Effect.Id)];
            changed = _parts.Outbox.Obey(change.Action == DeadLetterAction.Drop ? OutboxOrder.Drop(chosen) : OutboxOrder.Requeue(chosen), context);
        }

        DeadLetterChange stored = ChangeStoredDead(change, context);
        return stored with { Changed = stored.Changed + changed };
    }

    private DeadLetterChange ObeyEverywhere(OutboxOrder order, in ApplyContext context)
    {
        int changed = _parts.Outbox.Obey(order, context);
        DeadLetterChange requeued = ChangeStoredDead(order.Requeued, DeadLetterAction.Requeue, context);
        DeadLetterChange dropped = ChangeStoredDead(order.Dropped, DeadLetterAction.Drop, context);
        return new DeadLetterChange(changed + requeued.Changed + dropped.Changed, requeued.InDoubt, ContinueAfter: null);
    }

    /// <summary>A filter without ids would choose every dead letter.</summary>
    private DeadLetterChange ChangeStoredDead(ImmutableArray<EffectId> ids, DeadLetterAction action, in ApplyContext context) =>
        ids.IsEmpty ? default : ChangeStoredDead(new ChangeDeadLetters(new DeadLetterFilter { Ids = [.. ids] }, action, After: null), context);

    private DeadLetterChange ChangeStoredDead(ChangeDeadLetters change, in ApplyContext context)
    {
        try
        {
            return _machine is IOwingMachine store ? store.ChangeDead(change.Filter, change.Action, change.After, context.Time) : default;
        }
        catch (Exception fault)
        {
            throw BrokenBy(fault, $"threw on the order for dead letters {context.Coordinate}#{context.Ordinal}: ");
        }
    }
}
