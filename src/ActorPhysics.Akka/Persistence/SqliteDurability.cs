using System.Data.Common;
using LinqToDB;

namespace ActorPhysics.Akka.Persistence;

/// <summary>
/// Makes SQLite fsync every commit, and once for each: a write-ahead log with <c>synchronous = FULL</c>. Both are set on every connection of this library's plugins,
/// because no connection string can say them. (Without this SQLite is as careful by default, and needs more fsyncs for it.)
/// </summary>
internal static class SqliteDurability
{
    private const string Pragmas = "PRAGMA busy_timeout = 5000; PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;";

    public static DataOptions OptionsFor(string provider, string connection) =>
        new DataOptions().UseConnectionString(provider, connection).UseAfterConnectionOpened(Prepare, afterConnectionOpenedAsync: null);

    private static void Prepare(DbConnection connection)
    {
        using DbCommand command = connection.CreateCommand();
        command.CommandText = Pragmas;
        command.ExecuteNonQuery();
    }
}
