using System.Data.Common;
using ActorPhysics.Actors.Platform;
using LinqToDB;

namespace ActorPhysics.Akka.Persistence;

/// <summary>Raises <c>synchronous_commit = off</c> on every connection of this library's plugins.</summary>
internal static class PostgresDurability
{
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
            await command.ExecuteNonQueryAsync(cancellation).ConfigureAwait(false);
        }
    }
}
