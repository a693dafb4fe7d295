using System.Data.Common;
using ActorPhysics.Core.Time;
using Npgsql;

namespace ActorPhysics.Receivers.Tests;

/// <summary>A stored answer agrees with the database, whatever the handler or the server's settings do to the transaction.</summary>
public sealed class HandlerTransactionTests
{
    private const string Pay = "INSERT INTO done VALUES ('paid', 1)";
    private const string Violation = "INSERT INTO done VALUES (NULL, 1)";

    [Theory]
    [MemberData(nameof(Database.Kinds), MemberType = typeof(Database))]
    public async Task A_refusal_after_a_caught_sql_error_is_stored(string kind)
    {
        await using Database database = await Database.CreateAsync(kind);
        await ReceiveAsync(database.Open(), 422, Violation);

        Assert.Equal(422, (await ReceiveAsync(database.Open(), 200, Pay)).Answer?.Status);
        Assert.Equal(0, await database.CountAsync());
    }

    [Theory]
    [MemberData(nameof(Database.Kinds), MemberType = typeof(Database))]
    public async Task Success_is_never_stored_after_a_rollback(string kind)
    {
        await using Database database = await Database.CreateAsync(kind);
        string abort = kind == "sqlite" ? "INSERT OR ROLLBACK INTO done VALUES (NULL, 1)" : Violation;
        foreach (string undo in kind == "sqlite" ? (string[])["ROLLBACK", abort] : ["ROLLBACK", "ROLLBACK AND CHAIN", abort])
        {
            await Assert.ThrowsAsync<InvalidOperationException>(() => ReceiveAsync(database.Open(), 200, Pay, undo));
        }

        Receipt receipt = await ReceiveAsync(database.Open(), 200, Pay, "SAVEPOINT mine", Violation, "ROLLBACK TO mine");
        Assert.Equal((ReceiptVerdict.CarriedOut, 1L), (receipt.Verdict, await database.CountAsync()));
    }

    [PostgresTheory]
    [InlineData("off", "SELECT 1", "on")]
    [InlineData("on", "SET LOCAL synchronous_commit = off", "on")]
    [InlineData("local", "SELECT 1", "local")]
    [InlineData("remote_apply", "SELECT 1", "remote_apply")]
    public async Task Only_an_asynchronous_commit_is_raised_and_only_for_the_transaction(string configured, string work, string expected)
    {
        string connection = PostgresServer.CreateSchema();
        try
        {
            await using var source = NpgsqlDataSource.Create($"{connection};Options=-c synchronous_commit={configured};No Reset On Close=true");
            var store = new PostgresReceiptStore(source);
            await store.PrepareAsync(default);
            await using NpgsqlCommand command = source.CreateCommand("ALTER TABLE effect_answers ADD mode TEXT DEFAULT current_setting('synchronous_commit')");
            await command.ExecuteNonQueryAsync();

            await ReceiveAsync(store, 200, work);

            command.CommandText = "SELECT mode || ' ' || current_setting('synchronous_commit') FROM effect_answers";
            Assert.Equal($"{expected} {configured}", await command.ExecuteScalarAsync());
        }
        finally
        {
            PostgresServer.DropSchema(connection);
        }
    }

    /// <summary>Runs a handler that catches the errors of its statements.</summary>
    private static Task<Receipt> ReceiveAsync(IReceiptStore store, int status, params string[] statements) =>
        new FencedReceiver(store, new ReceiverOptions { RequireCertificate = false }).ReceiveAsync(
            new IncomingEffect("", "k", Token: null, new LogTime(1000), Body: default),
            async (transaction, _) =>
            {
                foreach (string sql in statements)
                {
                    Exception? fault = await Record.ExceptionAsync(() => Database.RunAsync(transaction, sql));
                    Assert.Equal(sql.Contains("NULL", StringComparison.Ordinal), fault is DbException);
                }

                return new EffectAnswer(status, "", default);
            });
}
