using ActorPhysics.Client;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Protocol.Transactions;

namespace ActorPhysics.Samples.Banking;

/// <summary>A branch of the bank with a connection of its own: how a program uses a space, and transactions over it.</summary>
internal sealed class Branch(ActorPhysicsClient client, string space) : IBank, ISnapshots
{
    /// <summary>For how long a branch asks what became of a transfer whose answer was lost: the groups know it for a minute.</summary>
    private static readonly TimeSpan LostAnswerPatience = TimeSpan.FromSeconds(45);

    private readonly MachineSpaceClient<BankCommand, BankResult, AuditQuery, AuditPage> _accounts = client.MachineSpace(new Bank(), space, BankJson.Default);

    public Task<Reply<BankResult>> ApplyAsync(BankCommand command, TimeSpan patience) => _accounts.ApplyAsync(command, patience).AsTask();

    public Task<Reply<AuditPage>> QueryAsync(AuditQuery query) => _accounts.QueryAsync(query).AsTask();

    /// <summary>Takes and gives as one transaction. If both accounts belong to one group, that is as quick as a plain command.</summary>
    public Task<Ending> TransferAsync(Transfer transfer, TimeSpan patience) => TransferAsync(client.Transactions, _accounts.Do, transfer, patience);

    /// <param name="transactions">Those of whatever host the bank is on.</param>
    /// <param name="stepOf">Makes a step of a command about an account.</param>
    public static async Task<Ending> TransferAsync(TransactionClient transactions, Func<BankCommand, TransactionStep> stepOf, Transfer transfer, TimeSpan patience)
    {
        TransactionStep take = stepOf(new Debit(transfer));
        TransactionStep[] steps = transfer.To == Transfer.Outside ? [take] : [take, stepOf(new Credit(transfer))];
        TransactionOutcome outcome = await transactions.ExecuteAsync(steps, patience);
        bool wasUnknown = outcome.Fate == TransactionFate.Unknown;
        if (wasUnknown)
        {
            outcome = await transactions.AskAsync(outcome.Handle, LostAnswerPatience);
        }

        Ending ending = outcome switch
        {
            { IsCommitted: true, Proofs.Length: > 0 } => Ending.Of(BankResult.Done) with { IsProven = configurationOf => outcome.TryProve(configurationOf) is not null },
            { IsCommitted: true } => Ending.Of(BankResult.Done),
            { Fate: TransactionFate.Unknown } => new Ending(Fate.Unknown),
            { Reason: AbortReason.Precondition } => Ending.Of(Enum.Parse<BankResult>(outcome.Detail)),
            _ => new Ending(Fate.NotTaken),
        };
        return ending with { WasUnknown = wasUnknown };
    }

    /// <summary>Reads all groups, and the pages of long statements, as they were at one moment.</summary>
    public async Task<Snapshot?> LookAsync(IEnumerable<string> accounts)
    {
        try
        {
            return await client.ReadSnapshotAsync(async moment =>
            {
                IReadOnlyList<AuditPage> groups = await _accounts.QueryAllAsync(AuditQuery.Total, moment);
                Book[] statements = await Task.WhenAll(accounts.Select(account => Book.ReadAsync(account, query => _accounts.QueryAsync(query, moment).AsTask())));
                return new Snapshot(groups.Sum(group => group.Cents + group.PaidOutCents), statements);
            });
        }
        catch (RequestException)
        {
            return null;
        }
    }
}

/// <summary>The same for a bank whose accounts are all in one group.</summary>
internal sealed class OneGroupBranch(MachineClient<BankCommand, BankResult, AuditQuery, AuditPage> accounts) : IBank
{
    public Task<Reply<BankResult>> ApplyAsync(BankCommand command, TimeSpan patience) => accounts.ApplyAsync(command, patience).AsTask();

    public Task<Reply<AuditPage>> QueryAsync(AuditQuery query) => accounts.QueryAsync(query).AsTask();
}
