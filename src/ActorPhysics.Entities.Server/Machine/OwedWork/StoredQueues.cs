using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Limits;
using ActorPhysics.Entities.Server.Machine.Rewinds;
using ActorPhysics.Entities.Server.Upgrade;
using ActorPhysics.Nodes.Replicas.Capacity;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.OwedWork;

/// <summary>A shard's queues as the engine sees them.</summary>
internal sealed class StoredQueues(EntityMachine machine) : IStoredQueues
{
    public bool HasPending => machine.Tables.Queues.Rows.Any(queue => queue.Pending > 0);

    public long PendingBytes => machine.Tables.Queues.Rows.Sum(queue => queue.Pending) * machine.Tables.Lanes.BytesPerItem;

    public bool IsFull(string queue, INodeCapacity capacity) => machine.Tables.Queues.Find(queue) is { } row
        && (capacity.IsLimitedByKey(queue) ? KeyBacklogs.Longest(row) : row.Pending) >= capacity.MaxBacklogOf(queue);

    public List<string>? FindFull(INodeCapacity capacity)
    {
        IReadOnlyList<QueueRow> queues = machine.Tables.Queues.Rows;
        List<string>? full = null;
        for (int i = 0; i < queues.Count; i++)
        {
            // A storm is slowed down at half the limit, so that it leaves room for other senders.
            int share = queues[i].Name == OwedQueues.Messages ? 2 : 1;
            if (queues[i].Pending * share >= capacity.MaxBacklogOf(queues[i].Name))
            {
                (full ??= []).Add(queues[i].Name);
            }
        }

        return full;
    }

    public string? FirstAddedTo(ReadOnlySpan<byte> command, List<string> queues, INodeCapacity capacity)
    {
        if (!EntityRequests.TryRead(command, isQuery: false, out EntityRequest? request)
            || request.Commit is not { } commit)
        {
            return null;
        }

        bool? isSource = null;
        return queues.Contains(OwedQueues.Messages)
            && Backpressure.IsStorm(machine.Tables, request.Key.Span, commit, FullnessOf(OwedQueues.Messages))
            ? OwedQueues.Messages
            : Backpressure.FullQueueOf(commit, LacksRoom);

        double FullnessOf(string queue) =>
            (double)machine.Tables.Queues.Find(queue)!.Pending / capacity.MaxBacklogOf(queue);

        bool LacksRoom(Send send) => SendLabels.QueueOf(send) is var queue && queues.Contains(queue)
            && FullnessOf(queue) >= 1 && !HasRoomUnderKey(send, capacity)
            && (queue != OwedQueues.Messages || (isSource ??= MessageSources.IsOne(machine.Tables, request.Key.Span)));
    }

    public void Settle(in ApplyContext context, Settlements settlements) => SettleCommand.Apply(machine.Tables, context, settlements);

    public void Release(ReleaseControl release)
    {
        OpenPutBacks.Release(machine.Tables, release);
        machine.Tables.Save();
    }

    public int Decide(in ApplyContext context, DecideWaiting order) =>
        WaitingWork.Decide(machine.Tables, context, order);

    public void Adopt(in ApplyContext context, OutboxState outbox) => OutboxAdoption.Adopt(machine.Tables, context, outbox);

    private bool HasRoomUnderKey(Send send, INodeCapacity capacity) => send.HasDestination && capacity.IsLimitedByKey(send.Destination)
        && KeyBacklogs.Of(machine.Tables.Queues.Find(send.Destination)!, send.LimitKey) < capacity.MaxBacklogOf(send.Destination);
}
