using System.Runtime.ExceptionServices;
using ActorPhysics.Client;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Transactions;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Keys;

/// <summary>
/// A transaction under an automatic key. Its receipt holds a <see cref="CallJournal"/>, and not its result.
/// </summary>
internal sealed class KeyedTransaction<T>(
    EntityClient entities, Func<EntityTransaction, Task<T>> body, CancellationToken cancellation)
    : ITransactionKey
{
    private ByteString _slot = ByteString.Empty;
    private KeyUse _use = new();
    private bool _isSlotTaken;
    private bool _offersReceipt;

    /// <summary>Whether it has stored or repeated a receipt, also if it has then thrown.</summary>
    public bool HasReceipt { get; private set; }

    /// <summary>Returns null if another run has taken the slot.</summary>
    public async Task<Done?> TryRunAsync(ByteString slot, KeyUse use)
    {
        (_slot, _use, _isSlotTaken, _offersReceipt) = (slot, use, false, false);
        try
        {
            T result = await new TransactionRunner<T>(entities, body, this, cancellation).RunAsync()
                .ConfigureAwait(false);
            HasReceipt = _offersReceipt;
            return new Done(result);
        }
        catch (EntityException) when (_isSlotTaken)
        {
            return null;
        }
        catch (RefusedException)
        {
            HasReceipt = _offersReceipt;
            throw;
        }
    }

    /// <summary>Runs it without a receipt. Returns null, and commits nothing, if it would change something.</summary>
    public async Task<Done?> TryReadAsync()
    {
        try
        {
            var runner = new TransactionRunner<T>(entities, ReadAsync, key: null, cancellation);
            return new Done(await runner.RunAsync().ConfigureAwait(false));
        }
        catch (WouldChangeException)
        {
            return null;
        }
    }

    /// <summary>Returns the result that an earlier run has stored, or null if that was another transaction.</summary>
    public async Task<Done?> TryRepeatAsync(StoredStep earlier)
    {
        if (earlier.Reply.IsErased)
        {
            // Nothing is left to compare with. A change thus stays missing, so that the run cannot make it again.
            HasReceipt = !earlier.Use.HasEffect;
            throw WithoutJournal(earlier.Use);
        }

        TransactionJournal notes = TransactionJournal.Parser.ParseFrom(earlier.Reply.Json);
        var journal = new CallJournal(notes);
        var runner = new TransactionRunner<T>(entities, body, key: null, cancellation);
        (T? result, ExceptionDispatchInfo? failure) = await runner.ReplayAsync(journal).ConfigureAwait(false);
        if (journal.Content != earlier.Use.Content || (journal.HasNewReads && !earlier.Use.HasEffect))
        {
            cancellation.ThrowIfCancellationRequested();
            return failure?.SourceException is RequestTimedOutException late ? throw late : null;
        }

        HasReceipt = true;
        if (earlier.Use.IsRefused)
        {
            throw new RefusedException(notes.Refusal);
        }

        EffectWatch.Note(earlier.Use.HasEffect);
        return failure is null
            ? new Done(result!)
            : throw new Outcomes.UnreadableReplyException(failure.SourceException);
    }

    public CallJournal NewJournal() => new(earlier: null);

    public async Task<CallReply?> FirstReplyAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        ByteString key = ReceiptRules.KeyOfTransaction(_slot);
        _isSlotTaken = await entities.Caller.ReadReceiptAsync(key, _slot, timeout, cancellation)
            .ConfigureAwait(false) is not null;
        return _isSlotTaken ? Outcomes.KeyReused : null;
    }

    public async Task<bool> LooksUnusedAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        var query = new EntityRequest { Key = ReceiptRules.KeyOfTransaction(_slot), Receipt = _slot };
        return entities.Caller.Local is { } local
            && await local.TryPeekAsync(query, timeout, cancellation).ConfigureAwait(false) is [];
    }

    public TransactionStep ToStep(
        EntityTransaction attempt, EntityCopy[] seen, Exception? failure, Func<ByteString> result)
    {
        bool hasChanges = Array.Exists(seen, copy => copy.Commit!.Outcomes.Count > 0);
        bool hasReply = failure is null || (failure is RefusedException && !attempt.WasRefusedByFilter);
        _offersReceipt = hasChanges || (hasReply && !AutomaticReceipts.LeavesKeyFree(_slot.Span));

        // A failure is not stored, but its step still conflicts with a receipt that another run has stored meanwhile.
        var outcome =
            new Outcome { Origin = new Origin { Receipt = _slot }, Reply = new CallReply { Kind = ReplyKind.Failed } };
        if (_offersReceipt)
        {
            var use = new KeyUse(_use)
            {
                Content = attempt.Journal!.Content,
                IsRefused = failure is not null,
                HasEffect = hasChanges,
            };
            outcome.Origin.Fingerprint = use.ToByteString();
            outcome.Reply = ReplyOf(attempt.Journal, failure);
            if (ReceiptRules.HasData(outcome.Reply))
            {
                EntityCopy.LinkTo(seen, new ResultLink { Shared = _slot, IsInShared = true }, entities.Caller.Runtime);
            }
        }

        return EntitySteps.Commit(ReceiptRules.KeyOfTransaction(_slot), new Commit { Outcomes = { outcome } });
    }

    /// <summary>A transaction with large replies still commits. Only its repeat then lacks a result.</summary>
    private static CallReply ReplyOf(CallJournal journal, Exception? refusal)
    {
        TransactionJournal notes = journal.CopyNotes();
        notes.Refusal = refusal is null ? "" : Outcomes.ReplyOf(refusal).Reason;
        return notes.CalculateSize() <= EntityRequests.MaxValueBytes
            ? new CallReply { Json = notes.ToByteString() }
            : new CallReply { IsErased = true };
    }

    private static Exception WithoutJournal(KeyUse earlier) => earlier.IsRefused
        ? new RefusedException(ReceiptRules.ErasedRefusal)
        : new EntityException(
            EntityFailure.KeyReused,
            "An earlier run under this key has committed a transaction. It cannot be repeated, because its replies "
            + "have been erased, or were too large to keep.");

    private async Task<T> ReadAsync(EntityTransaction transaction)
    {
        T result = await body(transaction).ConfigureAwait(true);
        return transaction.HasChanges ? throw new WouldChangeException() : result;
    }

    internal sealed record Done(T Result);
}
