using ActorPhysics.Akka.Messages;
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

    /// <summary>Applies a command exactly once. Returns its result, and the reply with its certificate.</summary>
    /// <exception cref="OperationException">There is no result; the exception says whether the command may have taken effect.</exception>
    public Task<(TResult Result, OperationReply Reply)> ApplyAsync(TCommand command, TimeSpan? patience = null) =>
        MachineCalls.AskAsync(Actor, Write(command, patience), _codecs.Result);

    /// <summary>Answers a query.</summary>
    /// <exception cref="OperationException">There is no answer.</exception>
    public Task<(TAnswer Result, OperationReply Reply)> QueryAsync(TQuery query, ConsistencyLevel level = ConsistencyLevel.StrongRead, TimeSpan? patience = null) =>
        MachineCalls.AskAsync(Actor, new GroupRead(MachineCalls.Encode(_codecs.Query, query), patience ?? MachineCalls.Patience, level), _codecs.Answer);

    /// <summary>A command as a message, for <c>Tell</c>; the answer is an <see cref="OperationReply"/>.</summary>
    public StrongWrite Write(TCommand command, TimeSpan? patience = null) => new(MachineCalls.Encode(_codecs.Command, command), patience ?? MachineCalls.Patience);
}
