using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;
using ActorPhysics.Nodes.Replicas.Capacity;

namespace ActorPhysics.Nodes.Replicas.StateMachines;

/// <summary>The queues of a group's outbox, which its machine fills by emitting effects. See docs/design/outbox.md.</summary>
internal sealed class OutboxQueues(StateContents state) : IWorkQueues
{
    private readonly EmittingCommands _emitters = new();

    public bool HasPending => !state.Outbox.Pending.IsEmpty;

    public bool IsFull(string queue, INodeCapacity capacity) => state.Outbox.HasTakenItsShare(queue);

    public List<string>? FindFull(INodeCapacity capacity) =>
        state.Outbox.IsHalfFull ? [.. state.Outbox.QueueNames.Where(state.Outbox.HasTakenItsShare)] : null;

    public string? FirstAddedTo(ReadOnlySpan<byte> command, List<string> queues, INodeCapacity capacity) =>
        _emitters.FirstOf(state.Traits.CommandType?.Invoke(command), queues);

    /// <summary>What a command that took effect asked of the outside world is owed from now on, and belongs to the command's key.</summary>
    public void Take(in ApplyContext context, ReadOnlySpan<byte> command)
    {
        ReadOnlySpan<byte> key = default;
        bool hasKey = state.Keys is not null
            && (state.Machine is not IPartitionedStateMachine partitioned || partitioned.TryGetKey(command, out key));
        state.Digester?.AddEffects(state.Parts.Outbox.Emitted.Emitted);
        if (state.Outbox.IsHalfFull && state.Traits.CommandType?.Invoke(command) is { } type)
        {
            _emitters.Note(type, state.Parts.Outbox.Emitted.Emitted);
        }

        state.Parts.Outbox.TakeEmitted(context, hasKey ? new SpaceKey([.. key]) : null);
    }
}
