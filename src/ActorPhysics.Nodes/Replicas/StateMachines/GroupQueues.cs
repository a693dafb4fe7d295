using System.Collections.Immutable;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Core.Upgrade;
using ActorPhysics.Machines;
using ActorPhysics.Nodes.Replicas.Capacity;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Transactions;
using Google.Protobuf;

namespace ActorPhysics.Nodes.Replicas.StateMachines;

/// <summary>
/// The work that a group owes, in its outbox or in the store of an <see cref="IOwingMachine"/>: the pressure of full queues, and the orders of
/// leaders and operators. See docs/design/outbox.md.
/// </summary>
internal sealed class GroupQueues(StateContents state)
{
    private readonly IOwingMachine? _owing = state.Machine as IOwingMachine;

    /// <summary>Whether the group's machine can emit effects at all.</summary>
    public bool CanHaveEffects => !state.Definition.IsBuiltIn || _owing is not null;

    /// <summary>Whether the machine's own runtime delivers the work, and not the node's outbox.</summary>
    public bool BelongToMachine => _owing is not null;

    /// <summary>Whether the machine keeps the work in its store, and not in the outbox.</summary>
    public bool AreStored => Stored is not null;

    /// <inheritdoc cref="IOwingMachine.OwedRevision"/>
    public long StoredRevision => _owing?.OwedRevision ?? 0;

    /// <summary>Whether nothing is pending, in the outbox or in the store. Timers that are not due yet do not count.</summary>
    public bool AreEmpty => !state.Effects.HasPending && Stored is not { HasPending: true };

    /// <inheritdoc cref="IStoredQueues.PendingBytes"/>
    public long StoredBytes => Stored?.PendingBytes ?? 0;

    private IStoredQueues? Stored => _owing?.QueuesAt(state.MachineVersion);

    private IWorkQueues InUse => Stored ?? (IWorkQueues)state.Effects;

    /// <summary>Whether the leader refuses what adds to this queue.</summary>
    public bool IsFull(string queue, INodeCapacity capacity) => InUse.IsFull(queue, capacity);

    /// <summary>The first queue at its limit that a plain command or a part adds to; null if there is none.</summary>
    public string? FullQueueOf(in CommandView command, INodeCapacity capacity)
    {
        if (InUse.FindFull(capacity) is not { Count: > 0 } full)
        {
            return null;
        }

        if (command.Kind == CommandKind.User)
        {
            return state.Sessions.HasOutcome(command.Session, command.Sequence) ? null : FullQueueOf(command.Payload, full, capacity);
        }

        // The retry of a part only fetches its vote.
        return TransactionCodec.TryDecode(command.Payload, out PartOrder? part) && state.StateOf(part.Id) == PartState.Unknown
            ? part.Commands.Select(step => FullQueueOf(step.Span, full, capacity)).FirstOrDefault(queue => queue is not null)
            : null;
    }

    /// <summary>Pauses every queue of a restored group, until an operator resumes it.</summary>
    public void Hold() => SetPauses(PausedQueues.All.WithHoldOf(state.Outbox.Paused));

    /// <summary>Holds every destination of a group whose lost history may have delivered what it owes.</summary>
    public void HoldDestinations(LogTime lostFrom) => SetPauses(state.Outbox.Paused.Rewound(lostFrom));

    public CommandStatus Obey(in ApplyContext context, in CommandView command, AppliedBatch results)
    {
        if (command.Kind == CommandKind.ControlOutbox)
        {
            return ObeyControl(context, command, results);
        }

        if (!OutboxCodec.TryDecode(command.Payload, out OutboxOrder? order))
        {
            results.Results.Write("The order cannot be read."u8);
            return CommandStatus.Refused;
        }

        results.Results.Write(OutboxControlCodec.EncodeAnswer(ObeyEverywhere(order, context)));
        return CommandStatus.Applied;
    }

    public CommandStatus Settle(in ApplyContext context, ReadOnlySpan<byte> payload)
    {
        Settlements settlements;
        try
        {
            settlements = Settlements.Parser.ParseFrom(payload);
        }
        catch (InvalidProtocolBufferException)
        {
            return CommandStatus.Malformed;
        }

        Stored?.Settle(context, settlements);
        return CommandStatus.Applied;
    }

    /// <summary>
    /// Call after each command. The outbox has effects when the version has just been raised, when keys come from a shard of an earlier version, and
    /// when a transaction commits that was prepared under one.
    /// </summary>
    public void AdoptOutbox(in ApplyContext context)
    {
        if (state.Outbox is not { Pending.IsEmpty: true, Dead.IsEmpty: true } && Stored is { } stored)
        {
            stored.Adopt(context with { MachineVersion = state.MachineVersion }, state.Outbox);
            state.Parts.Outbox.Clear();
        }
    }

    /// <summary>Hands the due effects of a machine without stored queues to the outbox.</summary>
    public void TakeDue(in ApplyContext context, ITimedMachine machine)
    {
        foreach ((SpaceKey owner, EmittedEffect effect) in state.Outbox.TakesTimers && !AreStored ? machine.TakeDueEffects(context.Time) : [])
        {
            state.Parts.Outbox.Emitted.Add(effect);
            state.Parts.Outbox.TakeEmitted(context, state.Keys is null ? null : owner);
        }
    }

    /// <summary>A command for another shard must get its redirect.</summary>
    private string? FullQueueOf(ReadOnlySpan<byte> command, List<string> full, INodeCapacity capacity)
    {
        bool isForAnotherShard = state.Keys is not null && state.Judge.TryGetKey(command, out ReadOnlySpan<byte> key) && !state.Keys.Owns(key);
        return isForAnotherShard ? null : InUse.FirstAddedTo(command, full, capacity);
    }

    private void SetPauses(PausedQueues paused)
    {
        if (CanHaveEffects)
        {
            state.Parts.Outbox.Pause(paused);
        }
    }

    private CommandStatus ObeyControl(in ApplyContext context, in CommandView command, AppliedBatch results)
    {
        switch (OutboxControlCodec.Decode(command.Payload))
        {
            case SetPaused pause when pause.ObjectionIn(state.Outbox.Paused) is { } objection:
                results.Results.Write(Encoding.UTF8.GetBytes(objection));
                return CommandStatus.Refused;
            case SetPaused { Queue: null, IsPaused: true }
                when ImportMarks.HoldMessages(state.Outbox.Paused) && _owing?.KeepsImportHoldAt(state.MachineVersion) == true:
                SetPauses(ImportMarks.AllWithHold.WithHoldOf(state.Outbox.Paused));
                return CommandStatus.Applied;
            case SetPaused pause:
                SetPauses(pause.ApplyTo(state.Outbox.Paused));
                return CommandStatus.Applied;
            case ReleaseControl release:
                SetPauses(release.ApplyTo(state.Outbox.Paused));
                Stored?.Release(release);
                return CommandStatus.Applied;
            case DecisionControl decision:
                int decided = DropHeld(decision.Order, context) + (Stored?.Decide(context, decision.Order) ?? 0);
                results.Results.Write(OutboxCodec.EncodeAnswer(decided));
                return CommandStatus.Applied;
            case ChangeDeadLetters change:
                results.Results.Write(OutboxControlCodec.EncodeAnswer(ChangeDead(change, context)));
                return CommandStatus.Applied;
            default:
                results.Results.Write("The order cannot be read."u8);
                return CommandStatus.Refused;
        }
    }

    /// <summary>Ends the named effects that wait for a release, as if they had been delivered.</summary>
    private int DropHeld(DecideWaiting order, in ApplyContext context)
    {
        ImmutableArray<EffectEnd> ends =
        [
            .. order.Effects.Where(IsHeld).Select(number => new EffectEnd(number, IsDelivered: true, Attempts: 0, "")),
        ];
        return order.Drops && !ends.IsEmpty ? state.Parts.Outbox.Obey(new OutboxOrder(ends, [], []), context) : 0;

        bool IsHeld(ulong number) => state.Outbox.Pending.TryGetValue(number, out OwedEffect? owed)
            && state.Outbox.Paused.AwaitsRelease(owed.Effect.Destination);
    }

    /// <summary>The outbox has a bounded number of dead letters, so the first page covers all of them.</summary>
    private DeadLetterChange ChangeDead(ChangeDeadLetters change, in ApplyContext context)
    {
        int changed = 0;
        int overtaken = 0;
        if (change.After is null)
        {
            ImmutableArray<EffectId> chosen = [.. state.Outbox.Dead.Values.Where(change.Filter.Matches).Select(dead => dead.Effect.Id)];
            OutboxOrder order = change.Action == DeadLetterAction.Drop
                ? OutboxOrder.Drop(chosen)
                : OutboxOrder.Requeue(InOrder(chosen, isForced: change.Action == DeadLetterAction.ForceRequeue, out overtaken));
            changed = state.Parts.Outbox.Obey(order, context);
        }

        DeadLetterChange stored = ChangeStoredDead(change, context);
        return stored with { Changed = stored.Changed + changed, InDoubt = stored.InDoubt + overtaken };
    }

    private DeadLetterChange ObeyEverywhere(OutboxOrder order, in ApplyContext context)
    {
        int overtaken = 0;
        OutboxOrder ordered = order.Requeued.IsEmpty
            ? order
            : order with { Requeued = InOrder(order.Requeued, isForced: false, out overtaken) };
        int changed = state.Parts.Outbox.Obey(ordered, context);
        DeadLetterChange requeued = ChangeStoredDead(order.Requeued, DeadLetterAction.Requeue, context);
        DeadLetterChange dropped = ChangeStoredDead(order.Dropped, DeadLetterAction.Drop, context);
        return new DeadLetterChange(changed + requeued.Changed + dropped.Changed, requeued.InDoubt + overtaken, ContinueAfter: null);
    }

    private ImmutableArray<EffectId> InOrder(ImmutableArray<EffectId> chosen, bool isForced, out int overtaken) =>
        new EffectOrder(state.Outbox).ToRequeue(chosen, isForced, out overtaken);

    /// <summary>A filter without ids would choose every dead letter.</summary>
    private DeadLetterChange ChangeStoredDead(ImmutableArray<EffectId> ids, DeadLetterAction action, in ApplyContext context) =>
        ids.IsEmpty ? default : ChangeStoredDead(new ChangeDeadLetters(new DeadLetterFilter { Ids = [.. ids] }, action, After: null), context);

    private DeadLetterChange ChangeStoredDead(ChangeDeadLetters change, in ApplyContext context)
    {
        try
        {
            return _owing?.ChangeDead(change.Filter, change.Action, change.After, context.Time, context.MachineVersion) ?? default;
        }
        catch (Exception fault)
        {
            throw state.BrokenBy(fault, $"threw on the order for dead letters {context.Coordinate}#{context.Ordinal}: ");
        }
    }
}
