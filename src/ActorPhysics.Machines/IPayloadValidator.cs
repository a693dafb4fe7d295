using ActorPhysics.Actors.StateMachines;

namespace ActorPhysics.Machines;

/// <summary>
/// Lets the runtime decode a payload without applying it. The leader then keeps undecodable commands out of the log, and a replica that cannot decode what
/// the leader could halts instead of diverging. Typed and built-in machines have this already; an <see cref="IReplicatedStateMachine"/> may add it.
/// <para>The answers depend on the bytes alone, never on the state. An exception counts as a refusal.</para>
/// </summary>
internal interface IPayloadValidator
{
    /// <summary>Why the bytes are not a command of this machine; null when they are one.</summary>
    string? ValidateCommand(ReadOnlySpan<byte> command);

    /// <summary>Why the bytes are not a query of this machine; null when they are one.</summary>
    string? ValidateQuery(ReadOnlySpan<byte> query);
}
