using ActorPhysics.Client;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Entities.Calls;

namespace ActorPhysics.Entities.Transactions;

/// <summary>What an attempt wants to commit.</summary>
/// <param name="Copies">Those that its handlers have seen.</param>
/// <param name="Receipt">Null without an idempotency key.</param>
/// <param name="Queries">Null if it has made none.</param>
internal sealed record Offer(EntityCopy[] Copies, TransactionStep? Receipt, TransactionQueries? Queries)
{
    public bool IsEmpty => Copies is [] && Receipt is null && Queries?.Checks is null or [];

    /// <summary>
    /// No version comes twice, so one that is read again has been current all along. That does not hold for an absent
    /// entity, which thus must be the only thing that was read.
    /// </summary>
    private bool NeedsNoLog => Receipt is null && Array.TrueForAll(
        Copies,
        copy => copy.Commit!.Outcomes.Count == 0
            && (copy.Commit.ExpectedVersion != 0 || (Copies.Length == 1 && Queries is null)));

    /// <summary>Whether linearizable reads confirm it. Null if only the log can tell.</summary>
    public async Task<bool?> TryConfirmAsync(EntityCaller caller, TimeLimit deadline, CancellationToken cancellation)
    {
        if (!NeedsNoLog)
        {
            return null;
        }

        Task<bool> queried = Queries?.AreCurrentAsync(deadline, cancellation) ?? Task.FromResult(true);
        bool[] areCurrent = await Task
            .WhenAll(Copies.Select(copy => copy.IsCurrentAsync(caller, deadline, cancellation)).Append(queried))
            .ConfigureAwait(false);
        if (areCurrent.AsSpan(..^1).Contains(false))
        {
            return false;
        }

        return areCurrent[^1] ? true : null;
    }

    /// <summary>Call it once.</summary>
    public List<TransactionStep> ToSteps(ClientRuntime runtime) =>
    [
        .. Copies.Select(copy => copy.ToStep(runtime)),
        .. Queries?.Checks ?? [],
        .. Receipt is null ? [] : (TransactionStep[])[Receipt],
    ];
}
