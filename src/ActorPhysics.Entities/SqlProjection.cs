using System.Data.Common;
using System.Globalization;
using System.Runtime.CompilerServices;
using ActorPhysics.Entities.Events;

namespace ActorPhysics.Entities;

/// <summary>SQL tables that follow from events, exactly once. It works with PostgreSQL and SQLite. See docs/guide/entities-events.md.</summary>
public sealed class SqlProjection<TEvent>
    where TEvent : class
{
    /// <summary>Also gets the tables <c>actorphysics_projections</c> and <c>actorphysics_projection_histories</c> for the position.</summary>
    public required DbDataSource Database { get; init; }

    /// <summary>SQL that leaves the tables empty, whether or not they exist. It runs at the first start, and before each rebuild.</summary>
    public required string Reset { get; init; }

    /// <summary>Changes the tables for one event, in the transaction that also moves the position. It may run again after a rollback.</summary>
    public required Func<EntityEvent<TEvent>, ProjectionTransaction, Task> Apply { get; init; }

    /// <summary>Raise it to rebuild the tables from the first event. Builds with a lower one then leave them alone.</summary>
    public int Version { get; init; } = 1;

    /// <summary>
    /// Says that the tables hold nothing about a single entity, as with daily totals. Otherwise the projection stops
    /// at an erasure for which <see cref="Apply"/> runs no SQL.
    /// </summary>
    public bool IgnoresErasures { get; init; }
}

/// <summary>The SQL transaction of a batch of events.</summary>
public sealed class ProjectionTransaction
{
    private readonly CancellationToken _cancellation;

    internal ProjectionTransaction(DbTransaction transaction, CancellationToken cancellation)
    {
        Transaction = transaction;
        _cancellation = cancellation;
    }

    /// <summary>For Dapper or Entity Framework. Do not commit it.</summary>
    /// <exception cref="OperationCanceledException">The event was skipped or the projection stopped, so another may have the connection.</exception>
    public DbTransaction Transaction
    {
        get
        {
            _cancellation.ThrowIfCancellationRequested();
            Uses++;
            return field;
        }
    }

    /// <summary>Rises with each statement.</summary>
    internal int Uses { get; private set; }

    /// <summary>Whether each statement has a savepoint, so that <c>Apply</c> can catch its error in PostgreSQL as in SQLite.</summary>
    internal bool IsolatesStatements { get; init; }

    /// <summary>Runs a statement, and returns how many rows it has changed. Each inserted value becomes a parameter.</summary>
    /// <exception cref="ArgumentException">A value stands in quotes.</exception>
    public async Task<int> ExecuteAsync(FormattableString sql)
    {
        ArgumentNullException.ThrowIfNull(sql);
        if (!IsolatesStatements)
        {
            return await RunAsync(sql).ConfigureAwait(false);
        }

        await SaveAsync().ConfigureAwait(false);
        try
        {
            return await RunAsync(sql).ConfigureAwait(false);
        }
        catch (DbException)
        {
            await UndoAsync().ConfigureAwait(false);
            throw;
        }
        finally
        {
            await ReleaseAsync().ConfigureAwait(false);
        }
    }

    internal Task ExecuteTextAsync(string sql) => RunAsync(
        FormattableStringFactory.Create(sql.Replace("{", "{{", StringComparison.Ordinal).Replace("}", "}}", StringComparison.Ordinal)));

    /// <summary>Sets a savepoint, which hides the earlier ones until it is released.</summary>
    internal Task SaveAsync() => ExecuteTextAsync("savepoint actorphysics");

    /// <summary>Goes back to the newest savepoint, and keeps it.</summary>
    internal Task UndoAsync() => ExecuteTextAsync("rollback to savepoint actorphysics");

    internal Task ReleaseAsync() => ExecuteTextAsync("release savepoint actorphysics");

    internal DbCommand CommandOf(FormattableString sql)
    {
        RequireNoQuotedValue(sql);
        DbCommand command = Transaction.Connection?.CreateCommand() ?? throw new InvalidOperationException("The transaction has ended.");
        command.Transaction = Transaction;
        foreach (object? value in sql.GetArguments())
        {
            DbParameter parameter = command.CreateParameter();
            parameter.ParameterName = $"@p{command.Parameters.Count}";
            parameter.Value = value is Enum named ? named.ToString() : value ?? DBNull.Value;
            command.Parameters.Add(parameter);
        }

        object[] names = [.. command.Parameters.Cast<DbParameter>().Select(parameter => parameter.ParameterName)];
#pragma warning disable CA2100 // Only the names of parameters are inserted.
        command.CommandText = string.Format(CultureInfo.InvariantCulture, sql.Format, names);
#pragma warning restore CA2100
        return command;
    }

    private async Task<int> RunAsync(FormattableString sql)
    {
        DbCommand command = CommandOf(sql);
        await using (command.ConfigureAwait(false))
        {
            return await command.ExecuteNonQueryAsync(_cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>The database would store the name of the parameter.</summary>
    private static void RequireNoQuotedValue(FormattableString sql)
    {
        string marked = string.Format(CultureInfo.InvariantCulture, sql.Format, [.. sql.GetArguments().Select(_ => "\0")]);
        if (marked.Split('\'').Where((_, place) => place % 2 == 1).Any(quoted => quoted.Contains('\0', StringComparison.Ordinal)))
        {
            throw new ArgumentException($"Each value becomes a parameter, so it must not stand in quotes: {sql.Format}", nameof(sql));
        }
    }
}

/// <summary>Runs a <see cref="SqlProjection{TEvent}"/>.</summary>
internal static class SqlProjections
{
    /// <summary>
    /// Keeps the tables in step. Any number of processes may run it. It ends only by an exception. See also <c>AddSqlProjection</c>, which starts
    /// it again.
    /// </summary>
    /// <param name="name">Of its position in the database.</param>
    public static Task ProjectAsync<TEvent>(
        this EntityEvents<TEvent> events, string name, SqlProjection<TEvent> projection, CancellationToken cancellation = default)
        where TEvent : class
    {
        ArgumentNullException.ThrowIfNull(events);
        ArgumentNullException.ThrowIfNull(projection);
        return new Projector<TEvent>(events, name, projection).RunAsync(cancellation);
    }
}
