using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Npgsql;
using Orleans.Storage;

namespace ActorPhysics.Peers.OrleansBank;

/// <summary>The template's routes on Orleans. The web server runs in the silo, which saves the hop through a gateway.</summary>
internal static class BankSilo
{
    private const int FirstSiloPort = 11111;

    public static async Task RunAsync(int number, string url, string database)
    {
        // Npgsql's advice for speed. Each connection is a PostgreSQL process, so the pool is small.
        var connection = new NpgsqlConnectionStringBuilder(database) { MaxAutoPrepare = 10, NoResetOnClose = true, MaxPoolSize = 24 };

        WebApplicationBuilder builder = WebApplication.CreateBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder.Services.AddSingleton(NpgsqlDataSource.Create(connection)).AddSingleton<GrainTable>();
        builder.Services.AddSingleton<IGrainStorage>(services => services.GetRequiredService<GrainTable>());
        builder.UseOrleans(silo => silo
            .UseLocalhostClustering(FirstSiloPort + number - 1, gatewayPort: 0, new IPEndPoint(IPAddress.Loopback, FirstSiloPort))
            .UseTransactions());

        await using WebApplication app = builder.Build();
        if (number == 1)
        {
            await app.Services.GetRequiredService<GrainTable>().CreateAsync();
        }

        app.MapPost("/deposits", DepositAsync);
        app.MapGet("/accounts/{id}", ReadAsync);
        app.MapPost("/transfers", TransferAsync);
        app.MapPost("/orders/{lines}/{id}", (int lines, string id, IGrainFactory grains) =>
            grains.GetGrain<IOrder>($"{lines}-{id}").AddOneAsync(lines));
        app.MapGet("/orders/{lines}/{id}", (int lines, string id, IGrainFactory grains) => grains.GetGrain<IOrder>($"{lines}-{id}").SummarizeAsync());
        await app.RunAsync(url);
    }

    private static bool IsForTransfers(string account) => account.StartsWith('t');

    private static async Task<Balance> DepositAsync(Deposit deposit, IGrainFactory grains) => new(IsForTransfers(deposit.Account)
        ? await grains.GetGrain<ITransferAccount>(deposit.Account).ChangeAsync(deposit.Cents)
        : await grains.GetGrain<IPlainAccount>(deposit.Account).DepositAsync(deposit.Cents));

    private static async Task<Balance> ReadAsync(string id, IGrainFactory grains) => new(IsForTransfers(id)
        ? await grains.GetGrain<ITransferAccount>(id).ReadAsync()
        : await grains.GetGrain<IPlainAccount>(id).ReadAsync());

    private static async Task<Balance> TransferAsync(Transfer transfer, IGrainFactory grains, ITransactionClient client)
    {
        long[] balances = [];
        await client.RunTransaction(TransactionOption.Create, async () => balances = await Task.WhenAll(
            grains.GetGrain<ITransferAccount>(transfer.From).ChangeAsync(-transfer.Cents),
            grains.GetGrain<ITransferAccount>(transfer.To).ChangeAsync(transfer.Cents)));
        return new Balance(balances[0]);
    }

    private sealed record Deposit(string Account, uint Cents);

    private sealed record Transfer(string From, string To, uint Cents);

    private sealed record Balance(long Cents);
}
