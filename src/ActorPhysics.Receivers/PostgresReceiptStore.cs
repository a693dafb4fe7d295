using System.Buffers.Binary;
using System.Data;
using System.Security.Cryptography;
using System.Text;
using ActorPhysics.Machines.Stores;
using Npgsql;

namespace ActorPhysics.Receivers;

/// <summary>
/// Keeps receipts in PostgreSQL, in the database that the receiver's own work changes. Effects of different keys are carried out at the same time; who brings a key
/// that is under way waits for it, by an advisory lock that ends with the transaction. A commit that did not wait for the synchronous standby throws an
/// <see cref="IOException"/>. So does every call once the database has lost a commit of this object.
/// </summary>
/// <param name="database">Where connections come from.</param>
public sealed class PostgresReceiptStore(NpgsqlDataSource database) : IReceiptStore
{
    /// <summary>Of all who create the tables at the same moment one does it.</summary>
    private const long TablesLock = 0x4150_5245_4345_4956;

    private readonly CommittedReceipts _committed = new();

    public async Task PrepareAsync(CancellationToken cancellation)
    {
        SqlReceiptTransaction transaction = await OpenAsync("", "", TablesLock, cancellation).ConfigureAwait(false);
        await using (transaction.ConfigureAwait(false))
        {
            await transaction.CreateTablesAsync("BYTEA", cancellation).ConfigureAwait(false);
            await transaction.CommitAsync(cancellation).ConfigureAwait(false);
        }
    }

    public async Task<IReceiptTransaction> BeginAsync(string source, string key, CancellationToken cancellation) =>
        await OpenAsync(source, key, LockOf(source, key), cancellation).ConfigureAwait(false);

    private async Task<SqlReceiptTransaction> OpenAsync(string source, string key, long advisoryLock, CancellationToken cancellation)
    {
        _committed.ThrowIfLost();
        NpgsqlConnection connection = await database.OpenConnectionAsync(cancellation).ConfigureAwait(false);
        try
        {
            // Read committed: what the first of a key wrote is seen by whoever waited for it.
            NpgsqlTransaction transaction = await connection.BeginTransactionAsync(IsolationLevel.ReadCommitted, cancellation).ConfigureAwait(false);
            var receipts = new PostgresReceiptTransaction(connection, transaction, source, key, _committed);
            await receipts.RunAsync($"SELECT {PostgresSync.Settings}, pg_advisory_xact_lock(@lock)", cancellation, ("lock", advisoryLock)).ConfigureAwait(false);
            return receipts;
        }
        catch
        {
            await connection.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Two keys of one lock only wait for each other.</summary>
    private static long LockOf(string source, string key) =>
        BinaryPrimitives.ReadInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes($"{source}\n{key}")));
}
