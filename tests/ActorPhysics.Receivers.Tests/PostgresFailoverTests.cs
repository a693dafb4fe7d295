using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using Npgsql;

namespace ActorPhysics.Receivers.Tests;

/// <summary>A receiver acknowledges only what a fail-over keeps, and stops when its database has gone back.</summary>
public sealed class PostgresFailoverTests
{
    private static readonly LogTime Emitted = new(1000);

    [OwnPostgresFact]
    public async Task A_cancelled_commit_is_not_acknowledged_and_neither_is_its_replay()
    {
        using var server = new OwnPostgres();
        await using var source = NpgsqlDataSource.Create($"{server.Connection};Options=-c client_min_messages=error");
        var store = new PostgresReceiptStore(source);
        await store.PrepareAsync(default);
        await server.LoseStandbyAsync();

        foreach (IReceiptStore each in (IReceiptStore[])[store, store, new PostgresReceiptStore(source)])
        {
            Task<Receipt> receipt = ReceiveAsync(each, "a");
            await server.CancelWaitOfAsync(receipt);
            await Assert.ThrowsAsync<IOException>(() => receipt);
        }

        await server.DropStandbyAsync();
        Assert.Equal(ReceiptVerdict.Repeated, (await ReceiveAsync(store, "a")).Verdict);
    }

    [PostgresTheory]
    [InlineData("DELETE FROM effect_answers WHERE effect_key = 'b'")]
    [InlineData("UPDATE effect_fences SET epoch = 1")]
    [InlineData("DELETE FROM effect_fences")]
    public async Task A_database_that_went_back_stops_the_store(string loss)
    {
        await using Database database = await Database.CreateAsync("postgresql");
        IReceiptStore store = database.Open();
        await ReceiveAsync(store, "a", epoch: 1);
        await ReceiveAsync(store, "b", epoch: 2);
        await ChangeAsync(database, transaction => Database.RunAsync(transaction, loss));

        Assert.Contains("gone back", (await Assert.ThrowsAsync<IOException>(() => ReceiveAsync(store, "c", epoch: 2))).Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<IOException>(() => ReceiveAsync(store, "d"));
        Assert.Equal(ReceiptVerdict.CarriedOut, (await ReceiveAsync(database.Open(), "c", epoch: 2)).Verdict);
    }

    [PostgresFact]
    public async Task Answers_past_their_retention_are_no_loss()
    {
        await using Database database = await Database.CreateAsync("postgresql");
        IReceiptStore store = database.Open();
        await ReceiveAsync(store, "a");
        await ChangeAsync(database, transaction => transaction.ForgetAsync(Emitted, default));

        Assert.Equal(ReceiptVerdict.TooOld, (await ReceiveAsync(store, "a")).Verdict);
    }

    private static async Task ChangeAsync(Database database, Func<IReceiptTransaction, Task> change)
    {
        await using IReceiptTransaction transaction = await database.Open().BeginAsync("", "", default);
        await change(transaction);
        await transaction.CommitAsync(default);
    }

    private static Task<Receipt> ReceiveAsync(IReceiptStore store, string key, ulong? epoch = null) =>
        new FencedReceiver(store, new ReceiverOptions { RequireCertificate = false }).ReceiveAsync(
            new IncomingEffect("", key, epoch is null ? null : new FencingToken(new GroupId(1), new ConfigEpoch(1), new LeaderEpoch(epoch.Value)), Emitted, Body: default),
            (_, _) => Task.FromResult(EffectAnswer.Done));
}
