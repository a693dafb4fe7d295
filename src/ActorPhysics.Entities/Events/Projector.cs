using System.Data.Common;
using System.Runtime.CompilerServices;
using ActorPhysics.Client.Streams;
using ActorPhysics.Entities.Types;

namespace ActorPhysics.Entities.Events;

/// <summary>
/// Applies batches of events to SQL tables. Invariant: a batch commits only together with a move of the position from where the batch was read. The
/// database's lock on that row is all that several processes need.
/// </summary>
internal sealed class Projector<TEvent>(EntityEvents<TEvent> events, string name, SqlProjection<TEvent> projection)
    where TEvent : class
{
    private const string CreateTable =
        "create table if not exists actorphysics_projections (name text primary key, version integer not null, resume_after text not null)";

    // The row may change meanwhile: an operator deletes it to rebuild the tables.
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(30);

    private readonly string _name = $"{events.TypeName}/{Names.Require(name, "projection's name")}";

    private int Version => projection.Version;

    public async Task<bool> IsBehindAsync(CancellationToken cancellation) =>
        await PrepareAsync(cancellation).ConfigureAwait(false) is { } token
            && await ReadAsync(token, waits: false, cancellation).ConfigureAwait(false) is not [];

    public async Task RunAsync(CancellationToken cancellation)
    {
        for (string? token = null; ;)
        {
            token ??= await PrepareAsync(cancellation).ConfigureAwait(false);
            if (token is null)
            {
                // A later build has the tables.
                await Task.Delay(LongestWait, cancellation).ConfigureAwait(false);
                continue;
            }

            List<StoredEvent> batch = await WaitForEventsAsync(token, cancellation).ConfigureAwait(false);
            token = batch is [] ? null : await TryApplyAsync(token, batch, cancellation).ConfigureAwait(false);
        }
    }

    private static FormattableString Plain(string sql) =>
        FormattableStringFactory.Create(sql.Replace("{", "{{", StringComparison.Ordinal).Replace("}", "}}", StringComparison.Ordinal));

    private async Task<List<StoredEvent>> WaitForEventsAsync(string token, CancellationToken cancellation)
    {
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        patience.CancelAfter(LongestWait);
        try
        {
            return await ReadAsync(token, waits: true, patience.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return [];
        }
    }

    private async Task<List<StoredEvent>> ReadAsync(string token, bool waits, CancellationToken cancellation)
    {
        try
        {
            FeedOffset after = await events.Feed.ParseAsync(token, cancellation).ConfigureAwait(false);
            return await events.Feed.ReadAsync(after, waits, cancellation).ConfigureAwait(false);
        }
        catch (EntityException fault) when (fault.Failure == EntityFailure.Cliff)
        {
            throw new EntityException(
                EntityFailure.Cliff,
                $"The tables of '{_name}' are of another cluster or from before a restore, and may show events that are lost. "
                + "Save what you need of them, and raise the projection's Version to rebuild them.",
                fault);
        }
    }

    /// <summary>Resets the tables if they are of an earlier version. Returns the position; null if they are of a later one.</summary>
    private Task<string?> PrepareAsync(CancellationToken cancellation) => InTransactionAsync(
        async sql =>
        {
            await sql.ExecuteAsync(Plain(CreateTable)).ConfigureAwait(false);
            await sql.ExecuteAsync($"insert into actorphysics_projections values ({_name}, {int.MinValue}, '') on conflict do nothing")
                .ConfigureAwait(false);
            FormattableString raise =
                $"update actorphysics_projections set version = {Version}, resume_after = '' where name = {_name} and version < {Version}";
            int raised = await sql.ExecuteAsync(raise).ConfigureAwait(false);
            if (raised > 0)
            {
                await sql.ExecuteAsync(Plain(projection.Reset)).ConfigureAwait(false);
            }

            DbCommand read = sql.CommandOf($"select resume_after from actorphysics_projections where name = {_name} and version = {Version}");
            await using (read.ConfigureAwait(false))
            {
                return await read.ExecuteScalarAsync(cancellation).ConfigureAwait(false) as string;
            }
        },
        cancellation);

    /// <summary>Returns the new position; null if another process has moved it.</summary>
    private Task<string?> TryApplyAsync(string from, List<StoredEvent> batch, CancellationToken cancellation) => InTransactionAsync(
        async sql =>
        {
            string to = events.Feed.TokenOf(batch[^1].After);
            FormattableString move =
                $"update actorphysics_projections set resume_after = {to} where name = {_name} and version = {Version} and resume_after = {from}";
            int moved = await sql.ExecuteAsync(move).ConfigureAwait(false);
            foreach (StoredEvent stored in moved > 0 ? batch : [])
            {
                await events.HandleAsync(name, stored, happened => projection.Apply(happened, sql)).ConfigureAwait(false);
            }

            return moved > 0 ? to : null;
        },
        cancellation);

    private async Task<string?> InTransactionAsync(Func<ProjectionTransaction, Task<string?>> work, CancellationToken cancellation)
    {
        DbConnection connection = await projection.Database.OpenConnectionAsync(cancellation).ConfigureAwait(false);
        await using (connection.ConfigureAwait(false))
        {
            DbTransaction transaction = await connection.BeginTransactionAsync(cancellation).ConfigureAwait(false);
            await using (transaction.ConfigureAwait(false))
            {
                string? result = await work(new ProjectionTransaction(transaction, cancellation)).ConfigureAwait(false);
                await transaction.CommitAsync(cancellation).ConfigureAwait(false);
                return result;
            }
        }
    }
}
