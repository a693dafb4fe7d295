using ActorPhysics.Core.Space;

namespace ActorPhysics.Wire.Machines;

/// <summary>What a client needs of a machine: its four message types and their keys. Every <c>StateMachine</c> implements it.</summary>
/// <remarks>A client calls it from many threads, on an instance that has no state.</remarks>
public interface IMachineContract<TCommand, TResult, TQuery, TAnswer>
{
    /// <summary>Returns the key that routes a command in a space, or null if it has none.</summary>
    SpaceKey? KeyOfCommand(TCommand command);

    /// <summary>Returns the key that routes a query in a space, or null if it reads many keys.</summary>
    SpaceKey? KeyOfQuery(TQuery query);
}
