namespace ActorPhysics.Actors.StateMachines;

/// <summary>
/// Lets a state machine go on deleting when a quota is reached. Without it every command counts as growth. See docs/operations/capacity.md.
/// </summary>
/// <typeparam name="TCommand">The machine's command; <c>ReadOnlySpan&lt;byte&gt;</c> for an <see cref="IReplicatedStateMachine"/>.</typeparam>
public interface IQuotaAware<TCommand>
    where TCommand : allows ref struct
{
    /// <summary>About how large a snapshot would be now. Read often, so keep a running total. Null: the size of the last snapshot is used.</summary>
    long? SizeBytes => null;

    /// <summary>False for a command that cannot make the state larger. Only the leader asks, before it logs the command.</summary>
    bool MayGrow(TCommand command);
}
