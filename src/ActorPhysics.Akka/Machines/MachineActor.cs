using ActorPhysics.Akka.Messages;
using Akka.Actor;

namespace ActorPhysics.Akka.Machines;

/// <summary>Takes a machine's own commands and queries, and replies with their results or with <see cref="Status.Failure"/>.</summary>
/// <param name="target">The group's or space's actor, which gets this library's messages unchanged.</param>
internal sealed class MachineActor<TCommand, TResult, TQuery, TAnswer>(
    IActorRef target, Func<TCommand, Task<(TResult, OperationReply)>> apply, Func<TQuery, Task<(TAnswer, OperationReply)>> query) : UntypedActor
{
    protected override void OnReceive(object message)
    {
        if (message is IPhysicsMessage)
        {
            target.Forward(message);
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
            throw new ArgumentException($"{message.GetType().Name} is both a command and a query: use PhysicsNode.MachineAsync.", nameof(message)),
        TCommand command => (object?)(await apply(command).ConfigureAwait(false)).Item1,
        TQuery asked => (await query(asked).ConfigureAwait(false)).Item1,
        _ => throw new ArgumentException($"{message.GetType().Name} is neither a {typeof(TCommand).Name} nor a {typeof(TQuery).Name}.", nameof(message)),
    } ?? new Status.Success(null);
}
