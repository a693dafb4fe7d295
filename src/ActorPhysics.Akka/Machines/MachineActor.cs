using ActorPhysics.Akka.Clients;
using ActorPhysics.Akka.Groups;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Wire.Machines;
using Akka.Actor;

namespace ActorPhysics.Akka.Machines;

/// <summary>Takes a machine's own commands and queries, and replies with their results or with <see cref="Status.Failure"/>.</summary>
/// <param name="target">The actor of the group or space. It gets this library's messages unchanged.</param>
/// <param name="keys">Null for a group.</param>
internal sealed class MachineActor<TCommand, TResult, TQuery, TAnswer>(
    SystemClient client, IActorRef target, GroupId group, MachineKeys<TCommand, TQuery>? keys, StateMachineCodecs<TCommand, TResult, TQuery, TAnswer> codecs) : UntypedActor
{
    // A longer result is not decoded on the node's thread.
    private const int SmallResultBytes = 4096;

    protected override void OnReceive(object message)
    {
        if (message is IPhysicsMessage)
        {
            target.Forward(message);
        }
        else
        {
            _ = CallAsync(message, Sender, Self);
        }
    }

    private static T Decode<T>(OperationReply reply, ICommandCodec<T> codec) => !reply.IsDone ? throw new OperationException(reply)
        : MachineReplies.TryDecode(codec, reply.Result.Span, out T? result, out string? refusal) ? result
        : throw MachineCalls.Unreadable(reply, refusal);

    private async Task CallAsync(object message, IActorRef asker, IActorRef self)
    {
        object? result;
        try
        {
            (SpaceKey key, GroupOperation operation) = OperationOf(message);
            OperationReply reply = await client.RunAsync(new PartAnchor(keys?.Space ?? "", group, key), operation).ConfigureAwait(false);
            if (reply.Result.Length > SmallResultBytes)
            {
                await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            }

            result = operation.IsWrite ? Decode(reply, codecs.Result) : Decode(reply, codecs.Answer);
        }
        catch (Exception failure)
        {
            result = new Status.Failure(failure);
        }

        // Akka cannot send null.
        asker.Tell(result ?? new Status.Success(null), self);
    }

    private (SpaceKey Key, GroupOperation Operation) OperationOf(object message) => message switch
    {
        TCommand and TQuery when typeof(TQuery) != typeof(object) =>
            throw new ArgumentException($"{message.GetType().Name} is both a command and a query: use PhysicsNode.Machine.", nameof(message)),
        TCommand command => (keys?.OfCommand(command) ?? default, new StrongWrite(MachineReplies.Encode(codecs.Command, command), MachineCalls.Patience)),
        TQuery query => (keys?.OfQuery(query) ?? default, new GroupRead(MachineReplies.Encode(codecs.Query, query), MachineCalls.Patience)),
        _ => throw new ArgumentException($"{message.GetType().Name} is neither a {typeof(TCommand).Name} nor a {typeof(TQuery).Name}.", nameof(message)),
    };
}
