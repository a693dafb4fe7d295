using System.Data.Common;
using System.Diagnostics.CodeAnalysis;

namespace ActorPhysics.Machines.Stores;

/// <summary>
/// Keeps one SQLite database durable. SQLite reports a failed fsync of a commit, but ignores that of a folder or of an automatic
/// checkpoint. So this class syncs the folders and runs the checkpoints, and refuses all further use once one has failed. Thread-safe.
/// </summary>
/// <param name="isIoError">Whether an exception of the provider stands for SQLITE_IOERR.</param>
[Experimental("APINTERNAL")]
public sealed class SqliteSync(Func<DbException, bool> isIoError)
{
    /// <summary>A longer write-ahead log is due for a checkpoint, after which SQLite cuts it back to this length.</summary>
    private const long LogLimitBytes = 4_200_000;

    private const long MinFreePages = 1024;
    private const long ShrinkEveryMs = 1000;
    private const long MaxShrinkMs = 100;

    // Automatic checkpoints remain, at a much larger size, for an application that shares the connection pool.
    private const string Pragmas = """
        PRAGMA fullfsync = ON; PRAGMA synchronous = FULL; PRAGMA journal_mode = WAL; PRAGMA wal_autocheckpoint = 65536;
        """;

    private readonly Lock _gate = new();
    private volatile string? _file;
    private volatile Exception? _failure;
    private long _nextShrinkMs;

    /// <summary>Call after opening a connection, also a pooled one.</summary>
    /// <exception cref="FsyncException">An fsync failed, now or earlier.</exception>
    public void Prepare(DbConnection connection)
    {
        ThrowIfFailed();
        if (_file is null && Query(connection, "PRAGMA page_count") is 0L)
        {
            // Only a new database can be made able to shrink.
            Execute(connection, "PRAGMA auto_vacuum = INCREMENTAL");
        }

        Execute(connection, Pragmas);

        // The limit is set last, so it also marks a pooled connection as prepared.
        if (_file is null || Query(connection, "PRAGMA journal_size_limit") is not LogLimitBytes)
        {
            PrepareFiles(connection);
            Execute(connection, FormattableString.Invariant($"PRAGMA journal_size_limit = {LogLimitBytes}"));
        }

        CheckpointIfDue(connection);
    }

    /// <summary>Call between the transactions of a connection that stays open.</summary>
    /// <exception cref="FsyncException">An fsync failed, now or earlier.</exception>
    public void CheckpointIfDue(DbConnection connection)
    {
        bool isLogLong = new FileInfo(_file + "-wal") is { Exists: true, Length: > LogLimitBytes };
        if (isLogLong || IsShrinkDue)
        {
            lock (_gate)
            {
                ThrowIfFailed();
                try
                {
                    if (isLogLong || (IsShrinkDue && TryShrink(connection)))
                    {
                        Execute(connection, "PRAGMA wal_checkpoint(PASSIVE)");
                    }
                }
                catch (DbException fault)
                {
                    // A full disk or a lock only postpones the checkpoint: the log still holds everything.
                    _failure = isIoError(fault) ? fault : null;
                }
            }
        }

        ThrowIfFailed();
    }

    private bool IsShrinkDue => Environment.TickCount64 >= Volatile.Read(ref _nextShrinkMs);

    /// <summary>Drops free pages when they are three quarters of the file; fewer are soon used again. The next checkpoint shortens the file.</summary>
    private bool TryShrink(DbConnection connection)
    {
        long began = Environment.TickCount64;
        Volatile.Write(ref _nextShrinkMs, began + ShrinkEveryMs);
        if (Query(connection, "SELECT freelist_count FROM pragma_freelist_count, pragma_page_count, pragma_auto_vacuum WHERE auto_vacuum = 2 AND freelist_count * 4 >= page_count * 3")
            is not long free || free < MinFreePages)
        {
            return false;
        }

        do
        {
            // Each row of the result is one page.
            using DbCommand command = connection.CreateCommand();
            command.CommandText = "PRAGMA incremental_vacuum(4096)";
            using DbDataReader pages = command.ExecuteReader();
            while (pages.Read())
            {
            }
        }
        while (Environment.TickCount64 - began < MaxShrinkMs && Query(connection, "PRAGMA freelist_count") is > 0L);
        return true;
    }

    private void PrepareFiles(DbConnection connection)
    {
        lock (_gate)
        {
            ThrowIfFailed();

            // A read creates the log, which SQLite deletes whenever the last connection closes.
            Execute(connection, "PRAGMA schema_version");
            string file = Query(connection, "SELECT file FROM pragma_database_list WHERE name = 'main'") as string ?? "";
            try
            {
                // An in-memory database has no file name.
                foreach (string folder in file.Length == 0 ? [] : FileSync.ParentsToSync(file).Take(_file is null ? int.MaxValue : 1))
                {
                    FileSync.SyncFolder(folder);
                }
            }
            catch (FsyncException fault)
            {
                _failure = fault;
                throw;
            }

            if (_file is null)
            {
                // The log may end with a commit whose fsync failed in an earlier process, and which exists only in the page cache.
                Execute(connection, "PRAGMA wal_checkpoint(TRUNCATE)");
                _file = file;
            }
        }
    }

    private void ThrowIfFailed()
    {
        if (_failure is { } failure)
        {
            throw new FsyncException($"The SQLite database could not be made durable. Check the disk and restart the process. {failure.Message}", failure);
        }
    }

    private static void Execute(DbConnection connection, string sql)
    {
        using DbCommand command = connection.CreateCommand();
        command.CommandText = sql;
        command.ExecuteNonQuery();
    }

    private static object? Query(DbConnection connection, string sql)
    {
        using DbCommand command = connection.CreateCommand();
        command.CommandText = sql;
        return command.ExecuteScalar();
    }
}
