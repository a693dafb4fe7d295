using ActorPhysics.Akka.Messages;
using ActorPhysics.Client;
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

/// <summary>A typed reference to a group. The parameter <c>patience</c> is a call's timeout, 10 seconds by default.</summary>
public sealed class MachineRef<TCommand, TResult, TQuery, TAnswer>(IActorRef actor, StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>? codecs = null)
{
    private readonly StateMachineCodecs<TCommand, TResult, TQuery, TAnswer> _codecs = codecs ?? StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>.Json;

    public IActorRef Actor { get; } = actor;

    private CausalSession? Session { get; init; }

    /// <summary>Applies a command exactly once. Returns its result, and the reply with its certificate.</summary>
    /// <exception cref="OperationException">There is no result; the exception says whether the command may have taken effect.</exception>
    public Task<(TResult Result, OperationReply Reply)> ApplyAsync(TCommand command, TimeSpan? patience = null) =>
        MachineCalls.AskAsync(Actor, Write(command, patience), _codecs.Result, session: Session);

    /// <summary>Answers a query.</summary>
    /// <exception cref="OperationException">There is no answer.</exception>
    public Task<(TAnswer Result, OperationReply Reply)> QueryAsync(TQuery query, ConsistencyLevel level = ConsistencyLevel.StrongRead, TimeSpan? patience = null) =>
        QueryAtAsync(query, new ReadLevel(level), patience);

    /// <summary>Answers a query at a level with parameters, such as <see cref="ReadLevel.Within(TimeSpan)"/>.</summary>
    /// <exception cref="OperationException">There is no answer.</exception>
    public Task<(TAnswer Result, OperationReply Reply)> QueryAtAsync(TQuery query, ReadLevel level, TimeSpan? patience = null) =>
        MachineCalls.AskAsync(Actor, MachineCalls.Read(MachineCalls.Encode(_codecs.Query, query), level, patience, Session), _codecs.Answer, session: Session);

    /// <inheritdoc cref="ActorPhysicsClient.WriteWeakAsync"/>
    public Task<(WeakWriteStatus Result, OperationReply Reply)> ApplyWeakAsync(TCommand command, TimeSpan? patience = null)
    {
        var write = new WeakWrite(MachineCalls.Encode(_codecs.Command, command), patience ?? MachineCalls.Patience) { Token = Session?.Token };
        return MachineCalls.AskStatusAsync(Actor, write);
    }

    /// <inheritdoc cref="ActorPhysicsClient.FateAsync"/>
    public Task<(WeakWriteStatus Result, OperationReply Reply)> FateAsync(WeakWriteTicket ticket, TimeSpan? patience = null) =>
        MachineCalls.AskStatusAsync(Actor, new AskFate(ticket, patience ?? MachineCalls.Patience));

    /// <summary>Returns a reference whose commands and queries advance a causal session.</summary>
    public MachineRef<TCommand, TResult, TQuery, TAnswer> WithSession(CausalSession session) =>
        new(Actor, _codecs) { Session = session ?? throw new ArgumentNullException(nameof(session)) };

    /// <summary>A command as a message, for <c>Tell</c>; the answer is an <see cref="OperationReply"/>.</summary>
    public StrongWrite Write(TCommand command, TimeSpan? patience = null) =>
        new(MachineCalls.Encode(_codecs.Command, command), patience ?? MachineCalls.Patience) { Token = Session?.Token };
}
