using ActorPhysics.Akka.Groups;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Client;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Wire.Requests;
using AccountsRef = ActorPhysics.Akka.Spaces.MachineSpaceRef<
    ActorPhysics.Samples.Banking.BankCommand, ActorPhysics.Samples.Banking.BankResult, ActorPhysics.Samples.Banking.AuditQuery, ActorPhysics.Samples.Banking.AuditPage>;

namespace ActorPhysics.Samples.Banking;

/// <summary>A branch in an actor system: how actors use a space, and transactions over it.</summary>
internal sealed class AkkaBranch(AccountsRef accounts, TransactionClient transactions) : IBank
{
    public Task<Reply<BankResult>> ApplyAsync(BankCommand command, TimeSpan patience) => ActorReplies.ReadAsync(accounts.ApplyAsync(command, patience));

    public Task<Reply<AuditPage>> QueryAsync(AuditQuery query) => ActorReplies.ReadAsync(accounts.QueryAsync(query));

    public Task<Ending> TransferAsync(Transfer transfer, TimeSpan patience) => Branch.TransferAsync(transactions, accounts.Do, transfer, patience);
}

/// <summary>What actors answer, as the client library would say it.</summary>
internal static class ActorReplies
{
    public static async Task<Reply<T>> ReadAsync<T>(Task<(T Result, OperationReply Reply)> operation)
    {
        try
        {
            (T result, OperationReply reply) = await operation;
            return new Reply<T>(result, reply.Coordinate, reply.Ordinal, reply.Frontier, reply.Level, reply.Proof, KnownLagEntries: 0);
        }
        catch (OperationException failure)
        {
            throw failure switch
            {
                { MayHaveTakenEffect: true } => new OutcomeUnknownException(UnknownCause.Deadline, failure.Message),
                { Reply.Outcome: ResponseOutcome.TimedOut or ResponseOutcome.Overloaded or ResponseOutcome.Unavailable } => new RequestTimedOutException(failure.Message),
                _ => new RequestRefusedException(failure.Reply.Outcome, failure.Reply.Detail),
            };
        }
    }
}
