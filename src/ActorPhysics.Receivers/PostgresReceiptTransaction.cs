using System.Collections.Immutable;
using System.Text.Json.Nodes;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Stores;
using Npgsql;

namespace ActorPhysics.Receivers;

/// <summary>
/// In PostgreSQL an SQL error aborts the whole transaction, even if the handler catches it. The handler therefore runs in a savepoint:
/// after an error its work is undone and its refusal can still be stored. Reading an answer locks its row, which is a write to the server's log,
/// so the commit of a replay waits for the standby too.
/// </summary>
internal sealed class PostgresReceiptTransaction(NpgsqlConnection connection, NpgsqlTransaction transaction, string source, string key, CommittedReceipts committed)
    : SqlReceiptTransaction(connection, transaction, source, key, holdRow: " FOR SHARE")
{
    private const int FirstRefusal = 400;

    // An answer that was forgotten on purpose is no loss.
    private const string FindMissingAnswer = """
        SELECT w.key FROM json_to_recordset(CAST(@answers AS json)) AS w(source text, key text, emitted bigint)
        WHERE (SELECT 1 FROM effect_answers a WHERE a.source = w.source AND a.effect_key = w.key) IS NULL
          AND (SELECT 1 FROM effects_forgotten f WHERE f.source = w.source AND f.emitted_ms >= w.emitted) IS NULL
        """;

    private ImmutableHashSet<CommittedReceipts.Key> _found = [];
    private FencingToken? _fence;
    private LogTime? _kept;

    protected override string FindHeadersColumn => "SELECT 1 FROM pg_attribute WHERE attrelid = 'effect_answers'::regclass AND attname = 'headers'";

    public override async Task<EffectAnswer> RunWorkAsync(Func<Task<EffectAnswer>> work, CancellationToken cancellation)
    {
        await RunAsync("SAVEPOINT effect_work", cancellation).ConfigureAwait(false);
        EffectAnswer answer = await work().ConfigureAwait(false);
        try
        {
            // The handler may have changed these settings.
            await RunAsync($"RELEASE effect_work; SELECT {PostgresSync.Settings}", cancellation).ConfigureAwait(false);
        }
        catch (PostgresException fault) when (fault.SqlState == PostgresErrorCodes.InFailedSqlTransaction && answer.Status >= FirstRefusal)
        {
            await RunAsync("ROLLBACK TO effect_work", cancellation).ConfigureAwait(false);
        }
        catch (Exception fault) when (fault is PostgresException or InvalidOperationException)
        {
            throw WorkRolledBack(answer, fault);
        }

        return answer;
    }

    public override async Task<FencingToken?> ReadFenceAsync(GroupId group, bool isHeld, CancellationToken cancellation)
    {
        FencingToken? known = committed.FenceOf(Source, group);
        FencingToken? stored = await base.ReadFenceAsync(group, isHeld, cancellation).ConfigureAwait(false);
        if (known is { } fence && stored?.IsOlderThan(fence) != false)
        {
            await ThrowLossAsync($"the fencing token {fence}", cancellation).ConfigureAwait(false);
        }

        // A held fence was raised by a transaction that has ended, so it is durable once this one is.
        _fence = isHeld ? stored : _fence;
        return stored;
    }

    public override Task RaiseFenceAsync(FencingToken token, CancellationToken cancellation)
    {
        _fence = token;
        return base.RaiseFenceAsync(token, cancellation);
    }

    public override async Task<KeptAnswer?> FindAsync(CancellationToken cancellation)
    {
        _found = committed.Latest;
        var answers = new JsonArray([.. _found.Select(each => new JsonObject { ["source"] = each.Source, ["key"] = each.Effect, ["emitted"] = (long)each.EmittedAt.UnixMilliseconds })]);
        if (answers.Count > 0 && await QueryAsync(FindMissingAnswer, cancellation, ("answers", answers.ToJsonString())).ConfigureAwait(false) is string missing)
        {
            await ThrowLossAsync($"the answer to the effect '{missing}'", cancellation).ConfigureAwait(false);
        }

        return await base.FindAsync(cancellation).ConfigureAwait(false);
    }

    public override Task KeepAsync(KeptAnswer answer, CancellationToken cancellation)
    {
        _kept = answer.EmittedAt;
        return base.KeepAsync(answer, cancellation);
    }

    public override async Task CommitAsync(CancellationToken cancellation)
    {
        bool isCancelled = false;
        ((NpgsqlConnection)Connection).Notice += (_, heard) => isCancelled |= PostgresSync.IsCancelledWait(heard.Notice.Routine);
        await base.CommitAsync(cancellation).ConfigureAwait(false);
        if (isCancelled)
        {
            throw new IOException(PostgresSync.CancelledWait);
        }

        if (_fence is { } fence)
        {
            committed.Add(Source, fence);
        }

        if (_kept is { } emitted)
        {
            committed.Add(new CommittedReceipts.Key(Source, Key, emitted), _found);
        }
    }

    private async Task ThrowLossAsync(string what, CancellationToken cancellation)
    {
        // A standby may still catch up.
        if (await QueryAsync("SELECT pg_is_in_recovery()", cancellation).ConfigureAwait(false) is false)
        {
            committed.ReportLoss(what);
        }

        throw new IOException($"This database server lacks {what}.");
    }
}
