using System.Data;
using ActorPhysics.Machines.Stores;
using Microsoft.Data.Sqlite;

namespace ActorPhysics.Receivers;

/// <summary>
/// Keeps receipts in an SQLite database, which the receiver's own work shares. One transaction at a time: that is what SQLite does, and why everybody waits for
/// the first. Every commit is fsynced.
/// </summary>
/// <param name="path">The file; it is created when missing.</param>
public sealed class SqliteReceiptStore(string path) : IReceiptStore, IDisposable
{
    private const int PatienceSeconds = 60;

    // Waiting here is fair and sleeps; waiting for SQLite's lock is neither.
    private readonly SemaphoreSlim _turn = new(1);
    private readonly SqliteSync _sync = new(static fault => fault is SqliteException { SqliteErrorCode: SQLitePCL.raw.SQLITE_IOERR });
    private readonly string _connection = new SqliteConnectionStringBuilder { DataSource = path, DefaultTimeout = PatienceSeconds }.ToString();

    public async Task PrepareAsync(CancellationToken cancellation)
    {
        SqlReceiptTransaction transaction = await OpenAsync("", "", cancellation).ConfigureAwait(false);
        await using (transaction.ConfigureAwait(false))
        {
            await transaction.CreateTablesAsync("BLOB", cancellation).ConfigureAwait(false);
            await transaction.CommitAsync(cancellation).ConfigureAwait(false);
        }
    }

    public async Task<IReceiptTransaction> BeginAsync(string source, string key, CancellationToken cancellation) =>
        await OpenAsync(source, key, cancellation).ConfigureAwait(false);

    /// <summary>Closes the pooled connections too: Windows cannot move or delete an open file.</summary>
    public void Dispose()
    {
        _turn.Dispose();
        using var pooled = new SqliteConnection(_connection);
        SqliteConnection.ClearPool(pooled);
    }

    private async Task<SqlReceiptTransaction> OpenAsync(string source, string key, CancellationToken cancellation)
    {
        await _turn.WaitAsync(cancellation).ConfigureAwait(false);
        SqliteConnection? connection = null;
        try
        {
            connection = new SqliteConnection(_connection);
            await connection.OpenAsync(cancellation).ConfigureAwait(false);
            _sync.Prepare(connection);

            // Immediate: a transaction that reads first and writes later could be told too late that another was faster.
            SqliteTransaction transaction = connection.BeginTransaction(IsolationLevel.Serializable, deferred: false);
            return new Turn(connection, transaction, source, key, _turn);
        }
        catch
        {
            if (connection is not null)
            {
                await connection.DisposeAsync().ConfigureAwait(false);
            }

            _turn.Release();
            throw;
        }
    }

    /// <summary>A transaction that lets the next one begin when it is over.</summary>
    private sealed class Turn(SqliteConnection connection, SqliteTransaction transaction, string source, string key, SemaphoreSlim turn)
        : SqlReceiptTransaction(connection, transaction, source, key, holdRow: "")
    {
        protected override string FindHeadersColumn => "SELECT 1 FROM pragma_table_info('effect_answers') WHERE name = 'headers'";

        /// <summary>Most errors undo only their statement. Those that undo the transaction take the savepoint with them.</summary>
        public override async Task<EffectAnswer> RunWorkAsync(Func<Task<EffectAnswer>> work, CancellationToken cancellation)
        {
            await RunAsync("SAVEPOINT effect_work", cancellation).ConfigureAwait(false);
            EffectAnswer answer = await work().ConfigureAwait(false);
            try
            {
                await RunAsync("RELEASE effect_work", cancellation).ConfigureAwait(false);
                return answer;
            }
            catch (Exception fault) when (fault is SqliteException or InvalidOperationException)
            {
                throw WorkRolledBack(answer, fault);
            }
        }

        public override async ValueTask DisposeAsync()
        {
            try
            {
                await base.DisposeAsync().ConfigureAwait(false);
            }
            finally
            {
                turn.Release();
            }
        }
    }
}
