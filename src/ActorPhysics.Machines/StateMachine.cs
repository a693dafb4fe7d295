using ActorPhysics.Core.Space;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Actors.StateMachines;

/// <summary>
/// The base class of a replicated state machine. Every replica runs its own instance, so <see cref="Apply"/> must depend only on the state, the
/// context and the command. An exception halts the replica. <see cref="IReplicatedStateMachine"/> states the full contract.
/// </summary>
public abstract class StateMachine<TCommand, TResult, TQuery, TAnswer> : IMachineContract<TCommand, TResult, TQuery, TAnswer>
{
    /// <summary>Applies a committed command. Report a rejection, such as "balance too low", in the result; do not throw.</summary>
    public abstract TResult Apply(in ApplyContext context, TCommand command);

    /// <summary>Answers from the state without changing it.</summary>
    public abstract TAnswer Query(TQuery query);

    /// <summary>
    /// Captures the state for a snapshot. Later commands must not change the capture: use <see cref="StateCapture.Json{T}"/> for an immutable value,
    /// or <see cref="StateCapture.JsonNow{T}"/> for a small mutable one.
    /// </summary>
    public abstract IStateCapture Capture();

    /// <summary>Loads a snapshot into a new instance. Read a JSON capture with <see cref="StateCapture.ReadJson{T}"/>.</summary>
    public abstract void Restore(Stream snapshot);

    // A machine that is not partitioned runs in a space of one shard, where the empty key will do.
    SpaceKey? IMachineContract<TCommand, TResult, TQuery, TAnswer>.KeyOfCommand(TCommand command) =>
        this is IPartitioned<TCommand, TQuery> keys ? keys.KeyOfCommand(command) : default(SpaceKey);

    SpaceKey? IMachineContract<TCommand, TResult, TQuery, TAnswer>.KeyOfQuery(TQuery query) =>
        this is IPartitioned<TCommand, TQuery> keys ? keys.KeyOfQuery(query) : default(SpaceKey);
}

/// <summary>A state machine without queries of its own: everything is a command.</summary>
public abstract class StateMachine<TCommand, TResult> : StateMachine<TCommand, TResult, NoQuery, NoAnswer>
{
    public sealed override NoAnswer Query(NoQuery query) => default;
}

/// <summary>The query of a machine that answers none.</summary>
public readonly record struct NoQuery;

/// <summary>The answer to <see cref="NoQuery"/>.</summary>
public readonly record struct NoAnswer;
