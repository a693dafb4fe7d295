using System.Collections.Concurrent;
using ActorPhysics.Client;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Queries;
using ActorPhysics.Entities.Transactions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Import;

/// <summary>Commits lines that take each other's unique values in one transaction, so that no value ever has two entities.</summary>
internal sealed class ValueSwap(EntityRepairer repairer, EntityLine[] lines, CancellationToken cancellation)
{
    private const int MaxAttempts = 8;

    /// <exception cref="RefusedException">None of the lines was applied.</exception>
    public async Task RunAsync()
    {
        for (int attempt = 1; !await TryCommitAsync().ConfigureAwait(false); attempt++)
        {
            if (attempt == MaxAttempts)
            {
                throw new RefusedException("The entities that swap unique values keep changing. Run the import again.");
            }
        }
    }

    private async Task<bool> TryCommitAsync()
    {
        ConcurrentDictionary<ByteString, RepairPlan> plans = [];
        await Concurrently.ForEachAsync(lines, atOnce: 32, async line =>
        {
            if (await repairer.PrepareAsync(line, cancellation).ConfigureAwait(false) is { } plan)
            {
                plans[line.Key] = plan;
            }
        }).ConfigureAwait(false);
        UniqueClaim[] claims = [.. plans.Values.SelectMany(plan => plan.Claims)];
        if (UniqueOrder.Of(plans.Select(each => new PlannedLine(0, each.Key, each.Value)), maxCycleBytes: int.MaxValue).Refused is [var first, ..])
        {
            throw new RefusedException(first.Reason);
        }

        // A lock that has changed between two searches would protect only one of them.
        if (claims.DistinctBy(claim => (claim.Lock, claim.LockVersion)).Count() > claims.DistinctBy(claim => claim.Lock).Count())
        {
            return false;
        }

        EntityCaller caller = repairer.Caller;
        List<TransactionStep> steps = [.. plans.Select(each => EntitySteps.Commit(each.Key, each.Value.Commit))];
        steps.AddRange(UniqueValues.StepsOfLocks(claims, () => caller.Runtime.NextId() | 1));
        return steps is [] || await caller.Transactions.ExecuteAsync(steps, caller.Client.Options.RequestTimeout, cancellation)
            .ConfigureAwait(false) switch
        {
            { Fate: TransactionFate.Unknown } unknown => throw new RequestTimedOutException($"A swap of values is in doubt: {unknown.Detail}"),
            { Fate: TransactionFate.Aborted, Reason: AbortReason.Refused } refused => throw new RefusedException(refused.Detail),
            var outcome => outcome.IsCommitted,
        };
    }
}
