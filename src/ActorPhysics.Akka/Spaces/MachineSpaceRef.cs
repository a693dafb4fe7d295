using ActorPhysics.Akka.Groups;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Client;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Space;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;
using Akka.Actor;

namespace ActorPhysics.Akka.Spaces;

/// <summary>The typed client of a space, through its actor or shard region. The parameter <c>patience</c> is a call's timeout, 10 seconds by default.</summary>
public sealed class MachineSpaceRef<TCommand, TResult, TQuery, TAnswer>
{
    private readonly MachineRef<TCommand, TResult, TQuery, TAnswer> _machine;

    public MachineSpaceRef(
        IActorRef actor, string space, Func<TCommand, SpaceKey> keyOfCommand, Func<TQuery, SpaceKey> keyOfQuery, StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>? codecs = null) =>
        _machine = new(actor, codecs) { Keys = new(space, keyOfCommand, keyOfQuery) };

    private MachineSpaceRef(MachineRef<TCommand, TResult, TQuery, TAnswer> machine) => _machine = machine;

    public IActorRef Actor => _machine.Actor;

    /// <summary>Applies a command exactly once, in the group that owns its key. Returns its result, and the reply with its certificate.</summary>
    /// <exception cref="OperationException">There is no result; the exception says whether the command may have taken effect.</exception>
    public Task<(TResult Result, OperationReply Reply)> ApplyAsync(TCommand command, TimeSpan? patience = null) => _machine.ApplyAsync(command, patience);

    /// <summary>Answers a query from the group that owns its key.</summary>
    /// <exception cref="OperationException">There is no answer.</exception>
    public Task<(TAnswer Result, OperationReply Reply)> QueryAsync(TQuery query, ConsistencyLevel level = ConsistencyLevel.StrongRead, TimeSpan? patience = null) =>
        QueryAtAsync(query, new ReadLevel(level), patience);

    /// <summary>Answers a query at a level with parameters, such as <see cref="ReadLevel.Within(TimeSpan)"/>.</summary>
    /// <exception cref="OperationException">There is no answer.</exception>
    public Task<(TAnswer Result, OperationReply Reply)> QueryAtAsync(TQuery query, ReadLevel level, TimeSpan? patience = null) => _machine.QueryAtAsync(query, level, patience);

    /// <inheritdoc cref="ActorPhysicsClient.WriteWeakAsync"/>
    public Task<(WeakWriteStatus Result, OperationReply Reply)> ApplyWeakAsync(TCommand command, TimeSpan? patience = null) => _machine.ApplyWeakAsync(command, patience);

    /// <inheritdoc cref="ActorPhysicsClient.FateAsync"/>
    public Task<(WeakWriteStatus Result, OperationReply Reply)> FateAsync(WeakWriteTicket ticket, TimeSpan? patience = null) => _machine.FateAsync(ticket, patience);

    /// <summary>Returns a reference whose commands and queries advance a causal session.</summary>
    public MachineSpaceRef<TCommand, TResult, TQuery, TAnswer> WithSession(CausalSession session) => new(_machine.WithSession(session));

    /// <summary>A command as a step of a transaction.</summary>
    public TransactionStep Do(TCommand command) => _machine.Do(command);
}
