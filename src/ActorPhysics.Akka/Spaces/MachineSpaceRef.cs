using ActorPhysics.Akka.Groups;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Space;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;
using Akka.Actor;

namespace ActorPhysics.Akka.Spaces;

/// <summary>A typed reference to a space. The parameter <c>patience</c> is a call's timeout, 10 seconds by default.</summary>
public sealed class MachineSpaceRef<TCommand, TResult, TQuery, TAnswer>(
    IActorRef actor, string space, Func<TCommand, SpaceKey> keyOfCommand, Func<TQuery, SpaceKey> keyOfQuery, StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>? codecs = null)
{
    private readonly StateMachineCodecs<TCommand, TResult, TQuery, TAnswer> _codecs = codecs ?? StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>.Json;

    public IActorRef Actor { get; } = actor;

    /// <summary>Applies a command exactly once, in the group that owns its key. Returns its result, and the reply with its certificate.</summary>
    /// <exception cref="OperationException">There is no result; the exception says whether the command may have taken effect.</exception>
    public Task<(TResult Result, OperationReply Reply)> ApplyAsync(TCommand command, TimeSpan? patience = null) =>
        AskAsync(keyOfCommand(command), new StrongWrite(MachineCalls.Encode(_codecs.Command, command), patience ?? MachineCalls.Patience), _codecs.Result);

    /// <summary>Answers a query from the group that owns its key.</summary>
    /// <exception cref="OperationException">There is no answer.</exception>
    public Task<(TAnswer Result, OperationReply Reply)> QueryAsync(TQuery query, ConsistencyLevel level = ConsistencyLevel.StrongRead, TimeSpan? patience = null) =>
        AskAsync(keyOfQuery(query), new GroupRead(MachineCalls.Encode(_codecs.Query, query), patience ?? MachineCalls.Patience, level), _codecs.Answer);

    /// <summary>A command as a step of a transaction.</summary>
    public TransactionStep Do(TCommand command) => TransactionStep.Do(space, keyOfCommand(command).Bytes.ToArray(), MachineCalls.Encode(_codecs.Command, command));

    private Task<(T Result, OperationReply Reply)> AskAsync<T>(SpaceKey key, GroupOperation operation, ICommandCodec<T> codec) =>
        MachineCalls.AskAsync(Actor, operation, codec, new SpaceOperation(space, key, operation));
}
