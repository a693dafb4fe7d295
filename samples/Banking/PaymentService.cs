using System.Data.Common;
using System.Net;
using System.Text.Json;
using ActorPhysics.Receivers;
using ActorPhysics.Receivers.AspNetCore;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Samples.Banking;

/// <summary>What the payment service has heard since it started.</summary>
/// <param name="Repeated">Payouts that had been made already, and were not made again.</param>
/// <param name="Refused">Orders of a leader that was deposed.</param>
internal sealed record PaymentCounts(int Repeated, int Refused);

/// <summary>
/// Somebody else's system, in a process of its own: a web service with a database, which may die at any moment. It has no part in the cluster; it takes payouts over
/// HTTP, and a <see cref="FencedReceiver"/> around its endpoint sees to it that each is made once.
/// </summary>
internal static class PaymentService
{
    /// <summary>In the Development environment, ASP.NET Core would send stack traces to callers.</summary>
    public static WebApplicationOptions WithoutErrorPages => new() { EnvironmentName = "Production" };

    public static async Task<int> RunAsync(int port, string database)
    {
        using var store = new SqliteReceiptStore(database);
        await PrepareAsync(store);

        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(WithoutErrorPages);
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, port));
        await using WebApplication service = builder.Build();
        int repeated = 0, refused = 0;
        service.Use(async (context, next) =>
        {
            await next(context);
            Interlocked.Add(ref repeated, context.Response.Headers.ContainsKey("Idempotency-Replayed") ? 1 : 0);
            Interlocked.Add(ref refused, context.Response.StatusCode == StatusCodes.Status412PreconditionFailed ? 1 : 0);
        });
        service.UseFencedReceiver("/payouts", new FencedReceiver(store, new ReceiverOptions()));
        service.MapPost("/payouts", PayAsync);
        service.MapGet("/counts", context => context.Response.WriteAsJsonAsync(new PaymentCounts(repeated, refused), context.RequestAborted));
        await service.RunAsync();
        return 0;
    }

    public static async Task PrepareAsync(SqliteReceiptStore store)
    {
        await store.PrepareAsync(CancellationToken.None);
        await using IReceiptTransaction transaction = await store.BeginAsync("", "", CancellationToken.None);
        await using DbCommand create =
            Command(transaction, "CREATE TABLE IF NOT EXISTS payouts (reference TEXT NOT NULL, account TEXT NOT NULL, cents INTEGER NOT NULL)");
        await create.ExecuteNonQueryAsync();
        await transaction.CommitAsync(CancellationToken.None);
    }

    /// <summary>Makes a payout, in the transaction that also stores its receipt.</summary>
    public static async Task RecordAsync(Payout payout, IReceiptTransaction transaction, CancellationToken cancellation)
    {
        await using DbCommand insert = Command(transaction, "INSERT INTO payouts (reference, account, cents) VALUES (@reference, @account, @cents)");
        Add(insert, "reference", payout.Reference);
        Add(insert, "account", payout.Account);
        Add(insert, "cents", payout.Cents);
        await insert.ExecuteNonQueryAsync(cancellation);
    }

    /// <summary>Every payout that was ever made, read from the database itself.</summary>
    public static async Task<List<Payout>> ReadAsync(string database)
    {
        using var store = new SqliteReceiptStore(database);
        await using IReceiptTransaction transaction = await store.BeginAsync("", "", CancellationToken.None);
        await using DbCommand select = Command(transaction, "SELECT reference, account, cents FROM payouts");
        await using DbDataReader rows = await select.ExecuteReaderAsync();
        var payouts = new List<Payout>();
        while (await rows.ReadAsync())
        {
            payouts.Add(new Payout(rows.GetString(0), rows.GetString(1), rows.GetInt64(2)));
        }

        return payouts;
    }

    /// <summary>It does not look whether the payout was made before: that it gets here at all says that it was not.</summary>
    private static async Task PayAsync(HttpContext context)
    {
        if (await ReadPayoutAsync(context) is not { Reference: not null, Account: not null } payout)
        {
            await Results.Problem("The body is not a payout.", statusCode: StatusCodes.Status400BadRequest).ExecuteAsync(context);
            return;
        }

        await RecordAsync(payout, context.GetReceiptTransaction(), context.RequestAborted);
        context.Response.StatusCode = StatusCodes.Status201Created;
    }

    private static async Task<Payout?> ReadPayoutAsync(HttpContext context)
    {
        try
        {
            return await JsonSerializer.DeserializeAsync<Payout>(context.Request.Body, cancellationToken: context.RequestAborted);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static DbCommand Command(IReceiptTransaction transaction, string sql)
    {
        DbCommand command = transaction.Connection.CreateCommand();
        command.Transaction = transaction.Transaction;
        command.CommandText = sql;
        return command;
    }

    private static void Add(DbCommand command, string name, object value)
    {
        DbParameter parameter = command.CreateParameter();
        parameter.ParameterName = name;
        parameter.Value = value;
        command.Parameters.Add(parameter);
    }
}
