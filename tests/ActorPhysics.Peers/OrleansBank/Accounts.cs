using Orleans.Concurrency;
using Orleans.Transactions.Abstractions;

namespace ActorPhysics.Peers.OrleansBank;

[GenerateSerializer]
internal sealed class AccountState
{
    [Id(0)]
    public long Cents { get; set; }
}

internal interface IPlainAccount : IGrainWithStringKey
{
    Task<long> DepositAsync(uint cents);

    [ReadOnly]
    ValueTask<long> ReadAsync();
}

internal sealed class PlainAccount([PersistentState("plain")] IPersistentState<AccountState> stored) : Grain, IPlainAccount
{
    public async Task<long> DepositAsync(uint cents)
    {
        long balance = stored.State.Cents += cents;
        await stored.WriteStateAsync(CancellationToken.None);
        return balance;
    }

    public ValueTask<long> ReadAsync() => new(stored.State.Cents);
}

internal interface ITransferAccount : IGrainWithStringKey
{
    [Transaction(TransactionOption.CreateOrJoin)]
    Task<long> ChangeAsync(long cents);

    [Transaction(TransactionOption.CreateOrJoin)]
    Task<long> ReadAsync();
}

/// <summary>Every access to transactional state is a transaction, so only the accounts of transfers have it.</summary>
[Reentrant]
internal sealed class TransferAccount([TransactionalState("transfer")] ITransactionalState<AccountState> stored) : Grain, ITransferAccount
{
    public Task<long> ChangeAsync(long cents) => stored.PerformUpdate(account =>
        account.Cents + cents >= 0 ? account.Cents += cents : throw new InvalidOperationException("There is not enough money."));

    public Task<long> ReadAsync() => stored.PerformRead(account => account.Cents);
}
