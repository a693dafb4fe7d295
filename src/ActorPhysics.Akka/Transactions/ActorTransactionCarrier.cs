using ActorPhysics.Akka.Messages;
using ActorPhysics.Akka.Spaces;
using ActorPhysics.Client;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Requests;
using Akka.Actor;

namespace ActorPhysics.Akka.Transactions;

/// <summary>Transactions of this system's own callers: the actors of spaces and groups bring their commands to wherever the keys are.</summary>
/// <param name="node">The node's actor.</param>
/// <param name="viewOf">What is known of a space's shard map.</param>
/// <param name="sharded">A space that is reached through its shard region.</param>
internal sealed class ActorTransactionCarrier(IActorRef node, Func<string, ShardMapView> viewOf, (string Space, IActorRef Region)? sharded = null) : ITransactionCarrier
{
    // The actors themselves say what is known when the patience ends; only their own end goes unanswered.
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(5);

    public TimeProvider Clock => TimeProvider.System;
    public TimeSpan RequestTimeout { get; } = TimeSpan.FromSeconds(10);
    public TimeSpan AttemptTimeout { get; } = TimeSpan.FromSeconds(2);

    public Task<Reply<ReadOnlyMemory<byte>>> OrderAsync(
        PartAnchor anchor, CommandKind kind, ReadOnlyMemory<byte> payload, TimeSpan timeout, CancellationToken cancellation) =>
        AskAsync(anchor, new GroupOrder(kind, payload, timeout), cancellation);

    public Task<Reply<ReadOnlyMemory<byte>>> ReadAsync(PartAnchor anchor, ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
        AskAsync(anchor, new GroupRead(query, RequestTimeout), cancellation);

    public async Task<ShardMap> MapOfAsync(string space, bool isFresh, TimeSpan timeout, CancellationToken cancellation)
    {
        try
        {
            return (await node.Ask<ShardMapRead>(new ToSpace(viewOf(space), new AskShardMap(isFresh, timeout)), timeout, cancellation).ConfigureAwait(false)).Map;
        }
        catch (AskTimeoutException)
        {
            throw new RequestTimedOutException($"The shard map of '{space}' could not be read.");
        }
    }

    private async Task<Reply<ReadOnlyMemory<byte>>> AskAsync(PartAnchor anchor, GroupOperation operation, CancellationToken cancellation)
    {
        object message = anchor.Space.Length == 0
            ? new ToGroup(anchor.Group, operation)
            : new ToSpace(viewOf(anchor.Space), new SpaceOperation(anchor.Space, anchor.Key, operation));
        IActorRef target = node;
        if (message is ToSpace keyed && sharded is { } route && route.Space == anchor.Space)
        {
            (target, message) = (route.Region, keyed.Message);
        }

        OperationReply reply;
        try
        {
            reply = await target.Ask<OperationReply>(message, operation.Patience + Grace, cancellation).ConfigureAwait(false);
        }
        catch (AskTimeoutException)
        {
            reply = new OperationReply(ResponseOutcome.Unknown, MayHaveTakenEffect: operation is not GroupRead) { Detail = "the actor did not answer" };
        }

        return reply switch
        {
            { IsDone: true } => new Reply<ReadOnlyMemory<byte>>(reply.Result, reply.Coordinate, reply.Ordinal, reply.Frontier, reply.Level, reply.Proof, KnownLagEntries: 0),
            { MayHaveTakenEffect: true } => throw new OutcomeUnknownException(UnknownCause.Deadline, reply.Detail),
            { Outcome: ResponseOutcome.TimedOut or ResponseOutcome.Unavailable or ResponseOutcome.Unknown } => throw new RequestTimedOutException(reply.Detail),
            { Outcome: ResponseOutcome.Overloaded } => throw new OverloadedException(reply.Detail, TimeSpan.Zero),
            _ => throw new RequestRefusedException(reply.Outcome, reply.Detail),
        };
    }
}
