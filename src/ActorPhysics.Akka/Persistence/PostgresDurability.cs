using System.Data;
using System.Data.Common;
using ActorPhysics.Actors.Platform;
using LinqToDB;

namespace ActorPhysics.Akka.Persistence;

/// <summary>Raises <c>synchronous_commit = off</c> on every connection of this library's plugins, and replaces pooled connections that have died.</summary>
internal static class PostgresDurability
{
    // The default size of Npgsql's pool.
    private const int MaxDeadConnections = 100;

    public static DataOptions OptionsFor(string provider, string connection) =>
        new DataOptions().UseConnectionString(provider, connection).UseAfterConnectionOpened(Prepare, PrepareAsync);

    private static void Prepare(DbConnection connection)
    {
        using DbCommand command = connection.CreateCommand();
        command.CommandText = PostgresSync.ForSession;
        command.ExecuteNonQuery();
    }

    private static async Task PrepareAsync(DbConnection connection, CancellationToken cancellation)
    {
        DbCommand command = connection.CreateCommand();
        await using (command.ConfigureAwait(false))
        {
            command.CommandText = PostgresSync.ForSession;
            for (int dead = 0; ; dead++)
            {
                try
                {
                    await command.ExecuteNonQueryAsync(cancellation).ConfigureAwait(false);
                    return;
                }
                catch (DbException) when (connection.State != ConnectionState.Open && dead < MaxDeadConnections)
                {
                    // No transaction has begun yet. While the server is down, opening throws.
                    await connection.OpenAsync(cancellation).ConfigureAwait(false);
                }
            }
        }
    }
}
