using System.Data.Common;
using ActorPhysics.Client.Streams;

namespace ActorPhysics.Entities.Events;

/// <param name="Token">See <see cref="ProjectionPosition"/>. Release 0.4.0 may share it during an upgrade.</param>
/// <param name="History">The text of a <see cref="FeedHistory"/>.</param>
internal sealed record ProjectionRow(int Version, string Token, string History);

/// <summary>
/// A projection's position in its database. Invariant: events commit only together with a move of the position from where they were read. The
/// database's lock on that row is all that several processes need.
/// </summary>
/// <param name="name">"type/name".</param>
internal sealed class ProjectionStore(DbDataSource database, string name, int version, string reset)
{
    private const string CreateTables = """
        create table if not exists actorphysics_projections (name text primary key, version integer not null, resume_after text not null);
        create table if not exists actorphysics_projection_histories (name text primary key, version integer not null, history text not null)
        """;

    /// <summary>Resets the tables if they are of an earlier version. Returns the row, which may be of a later one.</summary>
    public async Task<ProjectionRow> PrepareAsync(CancellationToken cancellation)
    {
        try
        {
            return (await InTransactionAsync(sql => PrepareAsync(sql, cancellation), cancellation).ConfigureAwait(false))!;
        }
        catch (DbException race) when (race.SqlState is "23505" or "42P07" or "42710")
        {
            // PostgreSQL refuses the second of two that create a table at once.
            return (await InTransactionAsync(sql => PrepareAsync(sql, cancellation), cancellation).ConfigureAwait(false))!;
        }
    }

    /// <summary>Returns the new row; null if another process has moved the position, or nothing was applied.</summary>
    /// <param name="apply">Returns the row after its events, or null to undo them.</param>
    public Task<ProjectionRow?> TryMoveAsync(
        ProjectionRow from, Func<ProjectionTransaction, Task<ProjectionRow?>> apply, CancellationToken cancellation) => InTransactionAsync(
        async sql =>
        {
            FormattableString take =
                $"update actorphysics_projections set version = version where name = {name} and version = {version} and resume_after = {from.Token}";
            if (await sql.ExecuteAsync(take).ConfigureAwait(false) == 0 || await apply(sql).ConfigureAwait(false) is not { } to)
            {
                return null;
            }

            // These fail if Apply has caught an error of PostgreSQL. The commit alone would roll back without a word.
            await sql.ExecuteAsync($"update actorphysics_projections set resume_after = {to.Token} where name = {name}").ConfigureAwait(false);
            await sql.ExecuteAsync($"""
                insert into actorphysics_projection_histories values ({name}, {version}, {to.History})
                on conflict (name) do update set version = excluded.version, history = excluded.history
                """).ConfigureAwait(false);
            return to;
        },
        cancellation);

    private async Task<ProjectionRow?> PrepareAsync(ProjectionTransaction sql, CancellationToken cancellation)
    {
        await sql.ExecuteTextAsync(CreateTables).ConfigureAwait(false);
        await sql.ExecuteAsync($"insert into actorphysics_projections values ({name}, {int.MinValue}, '') on conflict do nothing")
            .ConfigureAwait(false);
        FormattableString raise =
            $"update actorphysics_projections set version = {version}, resume_after = '' where name = {name} and version < {version}";
        if (await sql.ExecuteAsync(raise).ConfigureAwait(false) > 0)
        {
            await sql.ExecuteAsync($"delete from actorphysics_projection_histories where name = {name}").ConfigureAwait(false);
            await sql.ExecuteTextAsync(reset).ConfigureAwait(false);
        }

        DbCommand read = sql.CommandOf($"""
            select version, resume_after, coalesce(history, '')
            from actorphysics_projections left join actorphysics_projection_histories using (name, version) where name = {name}
            """);
        await using (read.ConfigureAwait(false))
        {
            DbDataReader row = await read.ExecuteReaderAsync(cancellation).ConfigureAwait(false);
            await using (row.ConfigureAwait(false))
            {
                await row.ReadAsync(cancellation).ConfigureAwait(false);
                return new ProjectionRow(row.GetInt32(0), row.GetString(1), row.GetString(2));
            }
        }
    }

    /// <summary>Commits unless the work returns null.</summary>
    private async Task<ProjectionRow?> InTransactionAsync(Func<ProjectionTransaction, Task<ProjectionRow?>> work, CancellationToken cancellation)
    {
        DbConnection connection = await database.OpenConnectionAsync(cancellation).ConfigureAwait(false);
        await using (connection.ConfigureAwait(false))
        {
            DbTransaction transaction = await connection.BeginTransactionAsync(cancellation).ConfigureAwait(false);
            await using (transaction.ConfigureAwait(false))
            {
                ProjectionRow? result = await work(new ProjectionTransaction(transaction, cancellation)).ConfigureAwait(false);
                if (result is not null)
                {
                    await transaction.CommitAsync(cancellation).ConfigureAwait(false);
                }

                return result;
            }
        }
    }
}
