using ActorPhysics.Actors.Platform;
using Npgsql;

namespace ActorPhysics.Receivers;

/// <summary>
/// In PostgreSQL an SQL error aborts the whole transaction, even if the handler catches it. The handler therefore runs in a savepoint:
/// after an error its work is undone and its refusal can still be stored.
/// </summary>
internal sealed class PostgresReceiptTransaction(NpgsqlConnection connection, NpgsqlTransaction transaction, string source, string key)
    : SqlReceiptTransaction(connection, transaction, source, key, holdFence: " FOR SHARE")
{
    private const int FirstRefusal = 400;

    protected override string FindHeadersColumn => "SELECT 1 FROM pg_attribute WHERE attrelid = 'effect_answers'::regclass AND attname = 'headers'";

    public override async Task<EffectAnswer> RunWorkAsync(Func<Task<EffectAnswer>> work, CancellationToken cancellation)
    {
        await RunAsync("SAVEPOINT effect_work", cancellation).ConfigureAwait(false);
        EffectAnswer answer = await work().ConfigureAwait(false);
        try
        {
            // The handler may have turned synchronous commits off again.
            await RunAsync($"RELEASE effect_work; {PostgresSync.ForTransaction}", cancellation).ConfigureAwait(false);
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
}
