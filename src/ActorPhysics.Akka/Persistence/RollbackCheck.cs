using System.Data.Common;
using System.Globalization;
using System.Runtime.CompilerServices;
using ActorPhysics.Machines.Stores;
using Akka.Actor;
using Akka.Event;
using Akka.Persistence.Sql.Config;
using LinqToDB;
using LinqToDB.Data;

namespace ActorPhysics.Akka.Persistence;

/// <summary>
/// Notices that a PostgreSQL database has lost commits of this system, as after a fail-over to a lagging standby or a restore (docs/design/postgresql.md).
/// From then on every transaction of the plugins fails.
/// </summary>
/// <param name="loss">Gets the reason. The journal's and the snapshot store's databases share it.</param>
internal sealed class RollbackCheck(DataOptions database, TaskCompletionSource<string> loss, ILoggingAdapter log)
{
    private static readonly ConditionalWeakTable<DataOptions, RollbackCheck> ByOptions = [];

    private volatile StoredRows? _journal;
    private volatile StoredRows? _snapshots;
    private DataOptions? _own;

    public StoredRows? Snapshots => _snapshots;

    /// <summary>Null unless the plugin's database is PostgreSQL.</summary>
    public static RollbackCheck? Of(ActorSystem system, string plugin) =>
        system.Settings.Setup.Get<MultiDataOptionsSetup>() is { HasValue: true } setup && system.Settings.Config.GetString($"{plugin}.plugin-id") is { } id
        && setup.Value.TryGetDataOptionsFor(id, out DataOptions? options) ? Of(options!) : null;

    public static RollbackCheck? Of(DataOptions options) => ByOptions.TryGetValue(options, out RollbackCheck? check) ? check : null;

    /// <summary>Completes, with the reason, when the system's storage has stopped; null without PostgreSQL.</summary>
    public static Task<string>? LossOf(ActorSystem system) => (Of(system, PluginDatabase.Journal) ?? Of(system, PluginDatabase.SnapshotStore))?.Lost;

    private Task<string> Lost => loss.Task;

    private string? Loss => loss.Task.IsCompleted ? loss.Task.Result : null;

    /// <summary>Adds this check to a plugin's connection options.</summary>
    public DataOptions NewOptions(DataOptions plain)
    {
        DataOptions options = new PostgresDurability(this, log).AddTo(plain);
        ByOptions.Add(options, this);
        return options;
    }

    public bool IsOn(DataOptions other) => ReferenceEquals(other, database)
        || (other.ConnectionOptions is { ConnectionFactory: null, ConnectionString: { } connection } && connection == database.ConnectionOptions.ConnectionString);

    /// <summary>A plugin that restarts gets the rows of its former life.</summary>
    public StoredRows RowsOf(JournalTableConfig tables)
    {
        JournalTableColumnNames columns = tables.EventJournalTable.ColumnNames;
        return _journal ??= new StoredRows(tables.SchemaName, tables.EventJournalTable.Name, columns.PersistenceId, columns.SequenceNumber, columns.Message);
    }

    /// <inheritdoc cref="RowsOf(JournalTableConfig)"/>
    public StoredRows RowsOf(SnapshotTableConfiguration tables)
    {
        SnapshotTableColumnNames columns = tables.SnapshotTable.ColumnNames;
        return _snapshots ??= new StoredRows(tables.SchemaName, tables.SnapshotTable.Name, columns.PersistenceId, columns.SequenceNumber, columns.Snapshot);
    }

    /// <summary>Runs the check on a connection of its own.</summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        var connection = new DataConnection(_own ??= NewOptions(database));
        await using (connection.ConfigureAwait(false))
        {
            await connection.BeginTransactionAsync(cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Runs the check, and applies <see cref="PostgresSync.Settings"/> in the same round trip.</summary>
    /// <exception cref="IOException">A row is missing.</exception>
    public async Task RunAsync(DbConnection connection, DbTransaction? transaction, CancellationToken cancellation)
    {
        ThrowIfLost();
        (StoredRows Table, StoredRow[] Rows)[] wanted = [.. new[] { _journal, _snapshots }.OfType<StoredRows>().Select(table => (table, Rows: table.ToCheck())).Where(each => each.Rows.Length > 0)];
        (int[] positions, bool isStandby) = await FindMissingAsync(connection, transaction, wanted, cancellation).ConfigureAwait(false);
        (StoredRows Table, StoredRow Row)[] all = [.. wanted.SelectMany(each => each.Rows, (each, row) => (each.Table, row))];
        StoredRow? missing = positions.Select(position => all[position]).Where(each => !each.Table.IsForgotten(each.Row)).Select(each => each.Row).MaxBy(row => row.IsAcknowledged);

        // A standby may still catch up.
        if (missing is { IsAcknowledged: true } && !isStandby && loss.TrySetResult(
            $"The database has gone back: it lacks row {missing.Number} of '{missing.Id}', which it had committed. This node reads and writes nothing more until it restarts."))
        {
            log.Error("{0}", Loss);
        }

        ThrowIfLost();
        if (missing is not null)
        {
            throw new IOException($"This database server lacks row {missing.Number} of '{missing.Id}'.");
        }

        Array.ForEach(wanted, each => each.Table.Found(each.Rows));
    }

    private static async Task<(int[] Positions, bool IsStandby)> FindMissingAsync(
        DbConnection connection, DbTransaction? transaction, (StoredRows Table, StoredRow[] Rows)[] wanted, CancellationToken cancellation)
    {
        DbCommand command = connection.CreateCommand();
        await using (command.ConfigureAwait(false))
        {
            List<string> queries = [];
            int position = 0;
            foreach ((StoredRows table, StoredRow[] rows) in wanted)
            {
                DbParameter parameter = command.CreateParameter();
                (parameter.ParameterName, parameter.Value) = ($"rows{queries.Count}", StoredRows.Encode(rows, position));
                command.Parameters.Add(parameter);
                queries.Add(table.MissingQuery(parameter.ParameterName));
                position += rows.Length;
            }

            string missing = queries.Count == 0 ? "''" : $"array_to_string(ARRAY({string.Join(" UNION ALL ", queries)}), ' ')";
            (command.Transaction, command.CommandText) = (transaction, $"SELECT {missing}, pg_is_in_recovery(), {PostgresSync.Settings}");
            DbDataReader result = await command.ExecuteReaderAsync(cancellation).ConfigureAwait(false);
            await using (result.ConfigureAwait(false))
            {
                await result.ReadAsync(cancellation).ConfigureAwait(false);
                return ([.. result.GetString(0).Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(text => int.Parse(text, CultureInfo.InvariantCulture))], result.GetBoolean(1));
            }
        }
    }

    private void ThrowIfLost()
    {
        if (Loss is { } reason)
        {
            throw new IOException(reason);
        }
    }
}
