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

/// <content>The work that a shard of entities keeps in its store, and the pressure of full queues. See docs/design/scheduler.md.</content>
public sealed partial class ReplicatedState
{
    private readonly EmittingCommands _emitters = new();

    /// <summary>Whether this is a shard of entities that keeps what it owes in its store, and not in <see cref="Outbox"/>.</summary>
    internal bool HasScheduler => _machine is EntityMachine && MachineVersion >= EntityRequests.SchedulerVersion;

    /// <summary>Whether nothing is pending, in the outbox or in the store. Timers that are not due yet do not count.</summary>
    internal bool OwesNothing => Outbox.Pending.IsEmpty && !(HasScheduler && Entities.Queues.Rows.Any(queue => queue.Pending > 0));

    /// <summary>Whether the leader refuses what adds to this queue.</summary>
    internal bool IsQueueFull(string queue, INodeCapacity capacity) =>
        HasScheduler ? Entities.Queues.Find(queue)?.Pending >= capacity.MaxBacklogOf(queue) : Outbox.HasTakenItsShare(queue);

    /// <summary>The first queue at its limit that a plain command or a part adds to; null if there is none.</summary>
    internal string? FullQueueOf(in CommandView command, INodeCapacity capacity)
    {
        if (FullQueues(capacity) is not { Count: > 0 } full)
        {
            return null;
        }

        if (command.Kind == CommandKind.User)
        {
            return _sessions.HasOutcome(command.Session, command.Sequence) ? null : FullQueueOf(command.Payload, full);
        }

        // The retry of a part only fetches its vote.
        return TransactionCodec.TryDecode(command.Payload, out PartOrder? part) && StateOf(part.Id) == PartState.Unknown
            ? part.Commands.Select(step => FullQueueOf(step.Span, full)).FirstOrDefault(queue => queue is not null)
            : null;
    }

    private EntityTables Entities => ((EntityMachine)_machine).Tables;

    /// <summary>Every command asks, so it allocates nothing while there is room.</summary>
    private List<string>? FullQueues(INodeCapacity capacity)
    {
        if (!HasScheduler)
        {
            return Outbox.IsHalfFull ? [.. Outbox.QueueNames.Where(Outbox.HasTakenItsShare)] : null;
        }

        IReadOnlyList<QueueRow> queues = Entities.Queues.Rows;
        List<string>? full = null;
        for (int i = 0; i < queues.Count; i++)
        {
            if (queues[i].Pending >= capacity.MaxBacklogOf(queues[i].Name))
            {
                (full ??= []).Add(queues[i].Name);
            }
        }

        return full;
    }

    /// <summary>A command for another shard must get its redirect.</summary>
    private string? FullQueueOf(ReadOnlySpan<byte> command, List<string> full)
    {
        if (_keys is not null && Judge.TryGetKey(command, out ReadOnlySpan<byte> key) && !_keys.Owns(key))
        {
            return null;
        }

        if (!HasScheduler)
        {
            return _emitters.FirstOf(Traits.CommandType?.Invoke(command), full);
        }

        return EntityRequests.TryRead(command, isQuery: false, out EntityRequest? request) && request.Commit is { } commit
            ? Backpressure.FullQueueOf(commit, full)
            : null;
    }

    private void NoteEmitter(ReadOnlySpan<byte> command)
    {
        if (Outbox.IsHalfFull && Traits.CommandType?.Invoke(command) is { } type)
        {
            _emitters.Note(type, _parts.Outbox.Emitted.Emitted);
        }
    }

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
