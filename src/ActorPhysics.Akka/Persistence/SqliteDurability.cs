using System.Data.Common;
using ActorPhysics.Actors.Platform;
using LinqToDB;
using Microsoft.Data.Sqlite;

namespace ActorPhysics.Akka.Persistence;

/// <summary>Passes every connection of this library's plugins through <see cref="SqliteSync"/>, whose settings no connection string can express.</summary>
internal static class SqliteDurability
{
    /// <summary>Plugins on one database must share the result, so that a failed checkpoint stops them all.</summary>
    public static DataOptions OptionsFor(string provider, string connection)
    {
        var sync = new SqliteSync(static fault => (((fault as SqliteException)?.SqliteErrorCode ?? fault.ErrorCode) & 0xFF) == SQLitePCL.raw.SQLITE_IOERR);
        return new DataOptions().UseConnectionString(provider, connection).UseAfterConnectionOpened(opened => Prepare(opened, sync), afterConnectionOpenedAsync: null);
    }

    private static void Prepare(DbConnection connection, SqliteSync sync)
    {
        using DbCommand command = connection.CreateCommand();
        command.CommandText = "PRAGMA busy_timeout = 5000";
        command.ExecuteNonQuery();
        sync.Prepare(connection);
    }
}
