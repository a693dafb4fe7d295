using System.Data.Common;
using System.Globalization;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Receivers;

/// <summary>The tables that every store has, in SQL that SQLite and PostgreSQL both understand. Unsigned numbers are kept as signed ones of the same bits.</summary>
internal abstract class SqlReceiptTransaction(DbConnection connection, DbTransaction transaction, string source, string key, string holdRow) : IReceiptTransaction
{
    private const string Tables = """
        CREATE TABLE IF NOT EXISTS effect_fences (source TEXT NOT NULL, group_id BIGINT NOT NULL, generation BIGINT NOT NULL, epoch BIGINT NOT NULL, PRIMARY KEY (source, group_id));
        CREATE TABLE IF NOT EXISTS effect_answers (source TEXT NOT NULL, effect_key TEXT NOT NULL, body_hash {0} NOT NULL, emitted_ms BIGINT NOT NULL, status INTEGER NOT NULL,
          content_type TEXT NOT NULL, body {0} NOT NULL, PRIMARY KEY (source, effect_key));
        CREATE INDEX IF NOT EXISTS effect_answers_by_age ON effect_answers (source, emitted_ms);
        CREATE TABLE IF NOT EXISTS effects_forgotten (source TEXT PRIMARY KEY, emitted_ms BIGINT NOT NULL);
        """;

    // Rows without headers were written by version 0.1.0, which stored a quoted key with its quotes.
    private const string WhereKey = "WHERE source = @source AND effect_key IN (@key, @quoted) AND (effect_key = @key OR headers IS NULL)";

    private (string, object)[] KeyParameters => [("source", source), ("key", key), ("quoted", QuotedKey.Quote(key))];

    protected string Source => source;

    protected string Key => key;

    public DbConnection Connection => connection;

    public DbTransaction Transaction => transaction;

    /// <summary>A query that returns a row if <c>effect_answers</c> has the column <c>headers</c>.</summary>
    protected abstract string FindHeadersColumn { get; }

    /// <summary>Creates the tables, and adds the column that those of version 0.1.0 lack. That version can still use them.</summary>
    public async Task CreateTablesAsync(string blobType, CancellationToken cancellation)
    {
        await RunAsync(string.Format(CultureInfo.InvariantCulture, Tables, blobType), cancellation).ConfigureAwait(false);
        if (await QueryAsync(FindHeadersColumn, cancellation).ConfigureAwait(false) is null)
        {
            await RunAsync("ALTER TABLE effect_answers ADD COLUMN headers TEXT", cancellation).ConfigureAwait(false);
        }
    }

    public abstract Task<EffectAnswer> RunWorkAsync(Func<Task<EffectAnswer>> work, CancellationToken cancellation);

    public virtual async Task<FencingToken?> ReadFenceAsync(GroupId group, bool isHeld, CancellationToken cancellation)
    {
        DbCommand command = Command(
            $"SELECT generation, epoch FROM effect_fences WHERE source = @source AND group_id = @group{(isHeld ? holdRow : "")}",
            ("source", source), ("group", (long)group.Value));
        await using (command.ConfigureAwait(false))
        {
            DbDataReader rows = await command.ExecuteReaderAsync(cancellation).ConfigureAwait(false);
            await using (rows.ConfigureAwait(false))
            {
                return await rows.ReadAsync(cancellation).ConfigureAwait(false)
                    ? new FencingToken(group, new ConfigEpoch((ulong)rows.GetInt64(0)), new LeaderEpoch((ulong)rows.GetInt64(1)))
                    : null;
            }
        }
    }

    public virtual Task RaiseFenceAsync(FencingToken token, CancellationToken cancellation) => RunAsync(
        """
        INSERT INTO effect_fences (source, group_id, generation, epoch) VALUES (@source, @group, @generation, @epoch)
        ON CONFLICT (source, group_id) DO UPDATE SET generation = excluded.generation, epoch = excluded.epoch
        WHERE effect_fences.generation < excluded.generation OR (effect_fences.generation = excluded.generation AND effect_fences.epoch < excluded.epoch)
        """,
        cancellation,
        ("source", source), ("group", (long)token.Group.Value), ("generation", (long)token.Generation.Value), ("epoch", (long)token.Epoch.Value));

    public virtual async Task<KeptAnswer?> FindAsync(CancellationToken cancellation)
    {
        DbCommand command = Command(
            $"SELECT body_hash, emitted_ms, status, content_type, body, COALESCE(headers, '') FROM effect_answers {WhereKey} ORDER BY status{holdRow}", KeyParameters);
        await using (command.ConfigureAwait(false))
        {
            DbDataReader rows = await command.ExecuteReaderAsync(cancellation).ConfigureAwait(false);
            await using (rows.ConfigureAwait(false))
            {
                return await rows.ReadAsync(cancellation).ConfigureAwait(false)
                    ? new KeptAnswer(
                        await rows.GetFieldValueAsync<byte[]>(0, cancellation).ConfigureAwait(false),
                        new LogTime((ulong)rows.GetInt64(1)),
                        new EffectAnswer(rows.GetInt32(2), rows.GetString(3), await rows.GetFieldValueAsync<byte[]>(4, cancellation).ConfigureAwait(false))
                        {
                            Headers = DecodeHeaders(rows.GetString(5)),
                        })
                    : null;
            }
        }
    }

    public async Task<LogTime> ReadForgottenAsync(CancellationToken cancellation)
    {
        object? through = await QueryAsync("SELECT emitted_ms FROM effects_forgotten WHERE source = @source", cancellation, ("source", source)).ConfigureAwait(false);
        return through is null or DBNull ? default : new LogTime((ulong)Convert.ToInt64(through, CultureInfo.InvariantCulture));
    }

    public async Task<bool> TryRemoveAsync(CancellationToken cancellation)
    {
        await RunAsync($"DELETE FROM effect_answers {WhereKey}", cancellation, KeyParameters).ConfigureAwait(false);
        return true;
    }

    public virtual Task KeepAsync(KeptAnswer answer, CancellationToken cancellation) => RunAsync(
        """
        INSERT INTO effect_answers (source, effect_key, body_hash, emitted_ms, status, content_type, body, headers)
        VALUES (@source, @key, @hash, @emitted, @status, @type, @body, @headers)
        """,
        cancellation,
        ("source", source),
        ("key", key),
        ("hash", answer.BodyHash),
        ("emitted", (long)answer.EmittedAt.UnixMilliseconds),
        ("status", answer.Answer.Status),
        ("type", answer.Answer.ContentType),
        ("body", answer.Answer.Body.ToArray()),
        ("headers", EncodeHeaders(answer.Answer.Headers)));

    public async Task ForgetAsync(LogTime through, CancellationToken cancellation)
    {
        (string, object) time = ("through", (long)through.UnixMilliseconds);
        await RunAsync(
            """
            INSERT INTO effects_forgotten (source, emitted_ms) VALUES (@source, @through)
            ON CONFLICT (source) DO UPDATE SET emitted_ms = excluded.emitted_ms WHERE effects_forgotten.emitted_ms < excluded.emitted_ms
            """,
            cancellation, ("source", source), time).ConfigureAwait(false);
        await RunAsync("DELETE FROM effect_answers WHERE source = @source AND emitted_ms <= @through", cancellation, ("source", source), time).ConfigureAwait(false);
    }

    public virtual Task CommitAsync(CancellationToken cancellation) => transaction.CommitAsync(cancellation);

    public virtual async ValueTask DisposeAsync()
    {
        await using (connection.ConfigureAwait(false))
        {
            await transaction.DisposeAsync().ConfigureAwait(false);
        }
    }

    internal async Task RunAsync(string sql, CancellationToken cancellation, params (string Name, object Value)[] values)
    {
        DbCommand command = Command(sql, values);
        await using (command.ConfigureAwait(false))
        {
            await command.ExecuteNonQueryAsync(cancellation).ConfigureAwait(false);
        }
    }

    protected async Task<object?> QueryAsync(string sql, CancellationToken cancellation, params (string Name, object Value)[] values)
    {
        DbCommand command = Command(sql, values);
        await using (command.ConfigureAwait(false))
        {
            return await command.ExecuteScalarAsync(cancellation).ConfigureAwait(false);
        }
    }

    protected static InvalidOperationException WorkRolledBack(EffectAnswer answer, Exception cause) => new(
        $"The handler answered {answer.Status}, but its transaction has failed or ended, so the answer is not stored. "
        + "To go on after an SQL error, roll back to a savepoint of your own, and leave the transaction open.",
        cause);

    private static string EncodeHeaders(IEnumerable<KeyValuePair<string, string>> headers) =>
        string.Join('&', headers.Select(header => $"{Uri.EscapeDataString(header.Key)}={Uri.EscapeDataString(header.Value)}"));

    private static KeyValuePair<string, string>[] DecodeHeaders(string text) => [.. text
        .Split('&', StringSplitOptions.RemoveEmptyEntries)
        .Select(header => header.Split('='))
        .Select(parts => KeyValuePair.Create(Uri.UnescapeDataString(parts[0]), Uri.UnescapeDataString(parts[1])))];

    private DbCommand Command(string sql, params (string Name, object Value)[] values)
    {
        DbCommand command = connection.CreateCommand();
        command.CommandText = sql;
        command.Transaction = transaction;
        foreach ((string name, object value) in values)
        {
            DbParameter parameter = command.CreateParameter();
            parameter.ParameterName = name;
            parameter.Value = value;
            command.Parameters.Add(parameter);
        }

        return command;
    }
}
