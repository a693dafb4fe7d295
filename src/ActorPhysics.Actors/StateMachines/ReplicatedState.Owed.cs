using ActorPhysics.Actors.Replicas.Capacity;
using ActorPhysics.Actors.StateMachines.Entities;
using ActorPhysics.Actors.StateMachines.Entities.Owed;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Transactions;
using Google.Protobuf;

namespace ActorPhysics.Actors.StateMachines;

/// <content>The work that a shard of entities keeps in its store. See docs/design/scheduler.md.</content>
public sealed partial class ReplicatedState
{
    /// <summary>Whether this is a shard of entities that keeps what it owes in its store, and not in <see cref="Outbox"/>.</summary>
    internal bool HasScheduler => _machine is EntityMachine && MachineVersion >= EntityRequests.SchedulerVersion;

    /// <summary>Whether nothing is pending, in the outbox or in the store. Timers that are not due yet do not count.</summary>
    internal bool OwesNothing => Outbox.Pending.IsEmpty && !(HasScheduler && Entities.Queues.Rows.Any(queue => queue.Pending > 0));

    /// <summary>The first queue at its limit that a plain command or a part adds to; null if there is none.</summary>
    internal string? FullQueueOf(in CommandView command, INodeCapacity capacity)
    {
        IReadOnlyList<QueueRow> queues = HasScheduler ? Entities.Queues.Rows : [];
        List<string>? full = null;
        for (int i = 0; i < queues.Count; i++)
        {
            if (queues[i].Pending >= capacity.MaxBacklogOf(queues[i].Name))
            {
                (full ??= []).Add(queues[i].Name);
            }
        }

        if (full is null || command.Kind == CommandKind.User)
        {
            return full is null ? null : FullQueueOf(command.Payload, full);
        }

        // The retry of a part only fetches its vote.
        return TransactionCodec.TryDecode(command.Payload, out PartOrder? part) && StateOf(part.Id) == PartState.Unknown
            ? part.Commands.Select(step => FullQueueOf(step.Span, full)).FirstOrDefault(queue => queue is not null)
            : null;
    }

    private EntityTables Entities => ((EntityMachine)_machine).Tables;

    private string? FullQueueOf(ReadOnlySpan<byte> command, List<string> full) =>
        EntityRequests.TryRead(command, isQuery: false, out EntityRequest? request) && request.Commit is { } commit
            && _keys?.Owns(request.Key.Span) != false
            ? Backpressure.FullQueueOf(commit, full)
            : null;

    private CommandStatus SettleOwed(in ApplyContext context, ReadOnlySpan<byte> payload)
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

        if (HasScheduler)
        {
            SettleCommand.Apply(Entities, context, settlements);
        }

        return CommandStatus.Applied;
    }

    /// <summary>
    /// Call after each command. The outbox has effects when the version has just been raised, when keys come from a shard of an earlier version, and
    /// when a transaction commits that was prepared under one.
    /// </summary>
    private void AdoptOutbox(in ApplyContext context)
    {
        if (Outbox is not { Pending.IsEmpty: true, Dead.IsEmpty: true } && HasScheduler)
        {
            OutboxAdoption.Adopt(Entities, context with { MachineVersion = MachineVersion }, Outbox);
            _parts.Outbox.Clear();
        }
    }
}
