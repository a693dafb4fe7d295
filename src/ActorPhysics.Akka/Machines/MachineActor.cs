using ActorPhysics.Akka.Groups;
using ActorPhysics.Akka.Messages;
using Akka.Actor;

namespace ActorPhysics.Akka.Machines;

/// <summary>Takes a machine's own commands and queries, and replies with their results or with <see cref="Status.Failure"/>.</summary>
/// <param name="machine">Its actor gets this library's messages unchanged.</param>
internal sealed class MachineActor<TCommand, TResult, TQuery, TAnswer>(MachineRef<TCommand, TResult, TQuery, TAnswer> machine) : UntypedActor
{
    protected override void OnReceive(object message)
    {
        if (message is IPhysicsMessage)
        {
            machine.Actor.Forward(message);
        }
        else
        {
            _ = CallAsync(message).PipeTo(Sender, Self);
        }
    }

    // Akka cannot send null.
    private async Task<object> CallAsync(object message) => message switch
    {
        TCommand and TQuery when typeof(TQuery) != typeof(object) =>
            throw new ArgumentException($"{message.GetType().Name} is both a command and a query: use PhysicsNode.Machine.", nameof(message)),
        TCommand command => (object?)(await machine.ApplyAsync(command).ConfigureAwait(false)).Result,
        TQuery asked => (await machine.QueryAsync(asked).ConfigureAwait(false)).Result,
        _ => throw new ArgumentException($"{message.GetType().Name} is neither a {typeof(TCommand).Name} nor a {typeof(TQuery).Name}.", nameof(message)),
    } ?? new Status.Success(null);
}
