using ActorPhysics.Akka.Clients;
using ActorPhysics.Akka.Groups;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Akka.Ordering;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Wire.Machines;
using Akka.Actor;

namespace ActorPhysics.Akka.Machines;

/// <summary>Passes an actor's messages on as a machine's own commands and queries. See docs/design/actors.md.</summary>
/// <param name="target">The actor of the group or space. It gets this library's messages unchanged.</param>
/// <param name="keys">Null for a group.</param>
internal sealed class MachineLetters<TCommand, TResult, TQuery, TAnswer>(
    SystemClient client,
    IActorRef target,
    GroupId group,
    MachineKeys<TCommand, TQuery>? keys,
    StateMachineCodecs<TCommand, TResult, TQuery, TAnswer> codecs) : ILetterHandler
{
    // A longer result is not decoded on the node's thread.
    private const int SmallResultBytes = 4096;

    public bool TryForward(object message, IActorRef sender)
    {
        if (message is IPhysicsMessage)
        {
            target.Tell(message, sender);
        }

        return message is IPhysicsMessage;
    }

    public object LaneOf(object message)
    {
        try
        {
            return KeyOf(message);
        }
        catch (Exception)
        {
            // The application's code fails again when the message is handled, and its sender is told then.
            return default(SpaceKey);
        }
    }

    public string DescribeFailure(Letter letter)
    {
        string receiver = keys is null ? $"Group {group.Value}" : $"Space '{keys.Space}'";
        return $"{receiver} did not confirm {letter.Message.GetType().Name}";
    }

    /// <summary>
    /// A retry can reorder commands that are under way together, so no two of them are from one sender.
    /// </summary>
    public async Task<Task<object?>[]> HandleAsync(object lane, Letter[] letters)
    {
        HashSet<IActorRef> senders = [];
        Letter[] together =
            [.. letters.TakeWhile(each => each.Sender is { } sender && senders.Add(sender)).DefaultIfEmpty(letters[0])];
        var outcomes = new Task<object?>[together.Length];
        await CallAllAsync(areCommands: true).ConfigureAwait(false);
        await CallAllAsync(areCommands: false).ConfigureAwait(false);
        return outcomes;

        async Task CallAllAsync(bool areCommands)
        {
            List<Task> calls = [];
            for (int place = 0; place < together.Length; place++)
            {
                if (together[place].Message is TCommand == areCommands)
                {
                    outcomes[place] = CallAsync(together[place]);
                    calls.Add(outcomes[place]);
                }
            }

            if (calls.Count > 0)
            {
                await Task.WhenAll(calls).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

                // The calls end on the node's thread, which must not run the application's codecs for the next ones.
                await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            }
        }
    }

    private static T Decode<T>(OperationReply reply, ICommandCodec<T> codec)
    {
        if (!reply.IsDone)
        {
            throw new OperationException(reply);
        }

        return MachineReplies.TryDecode(codec, reply.Result.Span, out T? result, out string? refusal)
            ? result
            : throw MachineCalls.Unreadable(reply, refusal);
    }

    private async Task<object?> CallAsync(Letter letter)
    {
        GroupOperation operation =
            OperationOf(letter.Message, letter.IsAsked ? MachineCalls.Patience : Letter.Patience);
        var anchor = new PartAnchor(keys?.Space ?? "", group, KeyOf(letter.Message));
        OperationReply reply = await client.RunAsync(anchor, operation).ConfigureAwait(false);
        if (reply.Result.Length > SmallResultBytes)
        {
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        }

        return operation.IsWrite ? Decode(reply, codecs.Result) : Decode(reply, codecs.Answer);
    }

    private SpaceKey KeyOf(object message) => message switch
    {
        TCommand command when keys is not null => keys.OfCommand(command),
        TQuery query when keys is not null => keys.OfQuery(query),
        _ => default,
    };

    private GroupOperation OperationOf(object message, TimeSpan patience) => message switch
    {
        TCommand and TQuery when typeof(TQuery) != typeof(object) => throw new ArgumentException(
            $"{message.GetType().Name} is both a command and a query: use PhysicsNode.Machine.", nameof(message)),
        TCommand command => new StrongWrite(MachineReplies.Encode(codecs.Command, command), patience),
        TQuery query => new GroupRead(MachineReplies.Encode(codecs.Query, query), patience),
        _ => throw new ArgumentException(
            $"{message.GetType().Name} is neither a {typeof(TCommand).Name} nor a {typeof(TQuery).Name}.",
            nameof(message)),
    };
}
