using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Queries;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Transactions;

/// <summary>Decides whether a call of a transaction may take unique values, by what is stored and what the transaction has changed.</summary>
/// <param name="copies">Those of the attempt. The caller holds their lock.</param>
internal readonly struct TransactionClaims(EntityCaller caller, SortedDictionary<string, EntityCopy> copies)
{
    // The versions of rows are odd, or 0.
    public const ulong ImpossibleVersion = 2;

    /// <summary>Makes the locks part of the transaction, or else the entity that has a value.</summary>
    /// <exception cref="RefusedException">A value is taken.</exception>
    public void Take(EntityCopy taker, UniqueClaim[] claims)
    {
        foreach (UniqueClaim claim in claims)
        {
            RequireFree(taker, claim);
        }

        foreach (UniqueClaim claim in claims)
        {
            EntityCopy copy = Read(new EntityRow { Key = claim.Lock, Version = claim.LockVersion }, taker);
            if (copy.Row!.Version != claim.LockVersion)
            {
                // The lock has changed between two searches, and the copy may have the later version. So the attempt must conflict.
                copy.Row.Version = ImpossibleVersion;
                copy.Commit!.ExpectedVersion = ImpossibleVersion;
            }

            // The copy differs afterwards, so that a round takes one such transaction only.
            copy.State = new StoredState(taker.Key);
            copy.Add(UniqueValues.ChangeOfLock());
            (taker.Claimed ??= new(StringComparer.Ordinal))[claim.Index] = claim.Value;
            if (!claim.TimeAnchor.IsEmpty)
            {
                Read(new EntityRow { Key = claim.TimeAnchor }, taker);
            }
        }
    }

    private static bool HasChangedState(EntityCopy copy) => copy.Row is not null && copy.State.Bytes != copy.Row.State;

    /// <summary>If the JSON leaves an indexed member out, the value is the one that the entity claimed last, or else its stored one.</summary>
    private static bool Holds(EntityCopy copy, UniqueClaim claim)
    {
        if (UniqueValues.Has(claim.Index, copy.State.Bytes, claim.Value.Span))
        {
            return true;
        }

        if (!UniqueValues.MayHide(claim.Index, copy.State.Bytes))
        {
            return false;
        }

        return copy.Claimed?.GetValueOrDefault(claim.Index) is { } last ? last == claim.Value : claim.Holders.Any(holder => holder.Key == copy.Key);
    }

    private void RequireFree(EntityCopy taker, UniqueClaim claim)
    {
        foreach (EntityCopy other in copies.Values)
        {
            bool isRival = other != taker && EntityRequests.TypeOf(other.Key.Span).SequenceEqual(EntityRequests.TypeOf(taker.Key.Span));
            if (isRival && HasChangedState(other) && Holds(other, claim))
            {
                throw UniqueValues.RefusalOf(claim);
            }
        }

        // The search may have stopped before it had found all.
        if (claim.Holders.Count > 1)
        {
            throw UniqueValues.RefusalOf(claim);
        }

        foreach (EntityRow holder in claim.Holders)
        {
            // The transaction may have taken the value from it. Otherwise the refusal counts only if the holder stays as it is.
            if (!HasChangedState(Read(holder, taker)))
            {
                throw UniqueValues.RefusalOf(claim);
            }
        }
    }

    /// <summary>Returns the transaction's copy of a row, which its commit checks.</summary>
    private EntityCopy Read(EntityRow row, EntityCopy taker)
    {
        string name = row.Key.ToStringUtf8();
        EntityCopy copy = copies.GetValueOrDefault(name) ?? (copies[name] = new EntityCopy(row.Key));
        if (copy.Row is null && copy.LastCall.IsCompleted)
        {
            copy.Begin(caller, new EntityRow(row) { MachineVersion = taker.Row!.MachineVersion });
        }

        if (copy.Row is not null)
        {
            copy.Commit ??= new Commit { ExpectedVersion = copy.Row.Version };
        }

        return copy;
    }
}
