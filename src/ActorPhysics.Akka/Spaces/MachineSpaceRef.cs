using ActorPhysics.Akka.Groups;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Client;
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

    private CausalSession? Session { get; init; }

    /// <summary>Applies a command exactly once, in the group that owns its key. Returns its result, and the reply with its certificate.</summary>
    /// <exception cref="OperationException">There is no result; the exception says whether the command may have taken effect.</exception>
    public Task<(TResult Result, OperationReply Reply)> ApplyAsync(TCommand command, TimeSpan? patience = null) =>
        AskAsync(keyOfCommand(command), new StrongWrite(MachineCalls.Encode(_codecs.Command, command), patience ?? MachineCalls.Patience) { Token = Session?.Token }, _codecs.Result);

    /// <summary>Answers a query from the group that owns its key.</summary>
    /// <exception cref="OperationException">There is no answer.</exception>
    public Task<(TAnswer Result, OperationReply Reply)> QueryAsync(TQuery query, ConsistencyLevel level = ConsistencyLevel.StrongRead, TimeSpan? patience = null) =>
        QueryAtAsync(query, new ReadLevel(level), patience);

    /// <summary>Answers a query at a level with parameters, such as <see cref="ReadLevel.Within(TimeSpan)"/>.</summary>
    /// <exception cref="OperationException">There is no answer.</exception>
    public Task<(TAnswer Result, OperationReply Reply)> QueryAtAsync(TQuery query, ReadLevel level, TimeSpan? patience = null) =>
        AskAsync(keyOfQuery(query), MachineCalls.Read(MachineCalls.Encode(_codecs.Query, query), level, patience, Session), _codecs.Answer);

    /// <inheritdoc cref="ActorPhysicsClient.WriteWeakAsync"/>
    public Task<(WeakWriteStatus Result, OperationReply Reply)> ApplyWeakAsync(TCommand command, TimeSpan? patience = null)
    {
        var write = new WeakWrite(MachineCalls.Encode(_codecs.Command, command), patience ?? MachineCalls.Patience) { Token = Session?.Token };
        return MachineCalls.AskStatusAsync(Actor, write, new SpaceOperation(space, keyOfCommand(command), write));
    }

    /// <inheritdoc cref="ActorPhysicsClient.FateAsync"/>
    public Task<(WeakWriteStatus Result, OperationReply Reply)> FateAsync(WeakWriteTicket ticket, TimeSpan? patience = null) =>
        MachineCalls.AskStatusAsync(Actor, new AskFate(ticket, patience ?? MachineCalls.Patience));

    /// <summary>Returns a reference whose commands and queries advance a causal session.</summary>
    public MachineSpaceRef<TCommand, TResult, TQuery, TAnswer> WithSession(CausalSession session) =>
        new(Actor, space, keyOfCommand, keyOfQuery, _codecs) { Session = session ?? throw new ArgumentNullException(nameof(session)) };

    /// <summary>A command as a step of a transaction.</summary>
    public TransactionStep Do(TCommand command) => TransactionStep.Do(space, keyOfCommand(command).Bytes.ToArray(), MachineCalls.Encode(_codecs.Command, command));

    private Task<(T Result, OperationReply Reply)> AskAsync<T>(SpaceKey key, GroupOperation operation, ICommandCodec<T> codec) =>
        MachineCalls.AskAsync(Actor, operation, codec, new SpaceOperation(space, key, operation), Session);
}
