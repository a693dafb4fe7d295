using ActorPhysics.Akka.Messages;
using ActorPhysics.Client;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;
using Akka.Actor;

namespace ActorPhysics.Akka.Groups;

/// <summary>An operation ended without a result. Check <see cref="MayHaveTakenEffect"/> before you retry a command.</summary>
public sealed class OperationException(OperationReply reply) : Exception($"{reply.Outcome}: {reply.Detail}")
{
    public OperationReply Reply { get; } = reply;

    /// <summary>False if the command was not applied and never will be.</summary>
    public bool MayHaveTakenEffect => Reply.MayHaveTakenEffect;
}

/// <summary>The typed client of a group, through the group's actor. The parameter <c>patience</c> is a call's timeout, 10 seconds by default.</summary>
public sealed class MachineRef<TCommand, TResult, TQuery, TAnswer>(IActorRef actor, StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>? codecs = null)
{
    private readonly StateMachineCodecs<TCommand, TResult, TQuery, TAnswer> _codecs = codecs ?? StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>.Json;

    public IActorRef Actor { get; } = actor;

    /// <summary>Set if it serves the reference to a space.</summary>
    internal MachineKeys<TCommand, TQuery>? Keys { get; init; }

    private CausalSession? Session { get; init; }

    /// <summary>Applies a command exactly once. Returns its result, and the reply with its certificate.</summary>
    /// <exception cref="OperationException">There is no result; the exception says whether the command may have taken effect.</exception>
    public Task<(TResult Result, OperationReply Reply)> ApplyAsync(TCommand command, TimeSpan? patience = null) =>
        CallAsync(machine => machine.ApplyAsync(command, patience));

    /// <summary>Answers a query.</summary>
    /// <exception cref="OperationException">There is no answer.</exception>
    public Task<(TAnswer Result, OperationReply Reply)> QueryAsync(TQuery query, ConsistencyLevel level = ConsistencyLevel.StrongRead, TimeSpan? patience = null) =>
        QueryAtAsync(query, new ReadLevel(level), patience);

    /// <summary>Answers a query at a level with parameters, such as <see cref="ReadLevel.Within(TimeSpan)"/>.</summary>
    /// <exception cref="OperationException">There is no answer.</exception>
    public Task<(TAnswer Result, OperationReply Reply)> QueryAtAsync(TQuery query, ReadLevel level, TimeSpan? patience = null) =>
        CallAsync(machine => machine.QueryAsync(query, level, patience));

    /// <inheritdoc cref="ActorPhysicsClient.WriteWeakAsync"/>
    public Task<(WeakWriteStatus Result, OperationReply Reply)> ApplyWeakAsync(TCommand command, TimeSpan? patience = null) =>
        CallAsync<WeakWriteStatus>(machine => new(machine.ApplyWeakAsync(command, patience)));

    /// <inheritdoc cref="ActorPhysicsClient.FateAsync"/>
    public Task<(WeakWriteStatus Result, OperationReply Reply)> FateAsync(WeakWriteTicket ticket, TimeSpan? patience = null)
    {
        var call = new ActorCall(Actor, space: null, session: null);
        return call.EndAsync<WeakWriteStatus>(new(call.AskStatusAsync(key: default, new AskFate(ticket, patience ?? MachineCalls.Patience), CancellationToken.None)));
    }

    /// <summary>Returns a reference whose commands and queries advance a causal session.</summary>
    public MachineRef<TCommand, TResult, TQuery, TAnswer> WithSession(CausalSession session) =>
        new(Actor, _codecs) { Keys = Keys, Session = session ?? throw new ArgumentNullException(nameof(session)) };

    /// <summary>A command as a message, for <c>Tell</c>; the answer is an <see cref="OperationReply"/>.</summary>
    public StrongWrite Write(TCommand command, TimeSpan? patience = null) =>
        new(MachineReplies.Encode(_codecs.Command, command), patience ?? MachineCalls.Patience) { Token = Session?.Token };

    internal TransactionStep Do(TCommand command) => ClientOf(NewCall()).Do(command);

    private ActorCall NewCall() => new(Actor, Keys?.Space, Session);

    private MachineClient<TCommand, TResult, TQuery, TAnswer> ClientOf(ActorCall call) => new(call, group: default, Keys, _codecs);

    private Task<(T Result, OperationReply Reply)> CallAsync<T>(Func<MachineClient<TCommand, TResult, TQuery, TAnswer>, ValueTask<Reply<T>>> send)
    {
        ActorCall call = NewCall();
        return call.EndAsync(send(ClientOf(call)));
    }
}
