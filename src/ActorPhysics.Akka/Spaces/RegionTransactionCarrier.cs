using ActorPhysics.Akka.Groups;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Client;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Requests;
using Akka.Actor;

namespace ActorPhysics.Akka.Spaces;

/// <summary>Sends the transaction steps of one space through its shard region, and all others directly.</summary>
internal sealed class RegionTransactionCarrier(ActorPhysicsClient client, string space, IActorRef region) : ClientTransactionCarrier(client, isPatient: true)
{
    public override Task<Reply<ReadOnlyMemory<byte>>> OrderAsync(
        PartAnchor anchor, CommandKind kind, ReadOnlyMemory<byte> payload, TimeSpan timeout, CancellationToken cancellation) =>
        anchor.Space == space ? AskAsync(anchor, new GroupOrder(kind, payload, timeout), cancellation) : base.OrderAsync(anchor, kind, payload, timeout, cancellation);

    public override Task<Reply<ReadOnlyMemory<byte>>> ReadAsync(PartAnchor anchor, ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
        anchor.Space == space ? AskAsync(anchor, new GroupRead(query, RequestTimeout), cancellation) : base.ReadAsync(anchor, query, cancellation);

    private async Task<Reply<ReadOnlyMemory<byte>>> AskAsync(PartAnchor anchor, GroupOperation operation, CancellationToken cancellation)
    {
        var message = new SpaceOperation(space, anchor.Key, operation);
        OperationReply reply = await MachineCalls.AskAsync(region, operation, message, MachineCalls.Grace, cancellation).ConfigureAwait(false);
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
