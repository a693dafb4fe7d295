using ActorPhysics.Peers.Shop;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Npgsql;

namespace ActorPhysics.Peers.PostgresShop;

/// <summary>A web server in front of PostgreSQL. It answers a refusal with 409, as ours does.</summary>
internal static class SqlShopServer
{
    public static async Task RunAsync(string url, string database)
    {
        var connection = new NpgsqlConnectionStringBuilder(database)
        {
            MaxAutoPrepare = 64,
            AutoPrepareMinUsages = 1,
            NoResetOnClose = true,
            CommandTimeout = 300,
        };
        await using var source = NpgsqlDataSource.Create(connection);
        WebApplicationBuilder builder = WebApplication.CreateBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        await using WebApplication app = builder.Build();
        app.Use(async (http, next) =>
        {
            try
            {
                await next(http);
            }
            catch (KeyNotFoundException)
            {
                http.Response.StatusCode = StatusCodes.Status409Conflict;
            }
        });
        app.MapGet("/readyz", () => "ready");
        IShop.Map(app, new SqlShop(source));
        await app.RunAsync(url);
    }
}
