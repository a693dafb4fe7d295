using System.Data.Common;
using ActorPhysics.Machines.Stores;
using ActorPhysics.Nodes.Replicas.Platform;
using LinqToDB;
using Microsoft.Data.Sqlite;

namespace ActorPhysics.Akka.Persistence;

/// <summary>Passes every connection of this library's plugins through <see cref="SqliteSync"/>, whose settings no connection string can express.</summary>
internal static class SqliteDurability
{
    /// <summary>Writers of one database must share the result, so that a failed checkpoint stops them all.</summary>
    public static SqliteSync NewSync() => new(static fault => (((fault as SqliteException)?.SqliteErrorCode ?? fault.ErrorCode) & 0xFF) == SQLitePCL.raw.SQLITE_IOERR);

    public static DataOptions OptionsFor(string provider, string connection, SqliteSync? shared = null)
    {
        SqliteSync sync = shared ?? NewSync();
        return new DataOptions().UseConnectionString(provider, connection).UseAfterConnectionOpened(opened => Prepare(opened, sync), afterConnectionOpenedAsync: null);
    }

    private static void Prepare(DbConnection connection, SqliteSync sync)
    {
        OwnerOnly.RestrictIfEmpty(connection.DataSource);
        using DbCommand command = connection.CreateCommand();
        command.CommandText = "PRAGMA busy_timeout = 5000";
        command.ExecuteNonQuery();
        sync.Prepare(connection);
    }
}
