namespace ActorPhysics.Actors.StateMachines;

/// <summary>
/// Lets a state machine be upgraded one node at a time. The group raises <see cref="ApplyContext.MachineVersion"/> once every member has registered the
/// machine with the new version, and commands that need that version wait until then. See docs/engine/evolving-a-machine.md.
/// </summary>
/// <typeparam name="TCommand">The machine's command; <c>ReadOnlySpan&lt;byte&gt;</c> for an <see cref="IReplicatedStateMachine"/>.</typeparam>
/// <typeparam name="TQuery">Its query, likewise.</typeparam>
public interface IVersioned<TCommand, TQuery>
    where TCommand : allows ref struct
    where TQuery : allows ref struct
{
    /// <summary>The first version that understands the command.</summary>
    int VersionOfCommand(TCommand command);

    /// <summary>The first version that understands the query. Asked for the checks of a transaction, which every replica runs.</summary>
    int VersionOfQuery(TQuery query) => 1;
}
