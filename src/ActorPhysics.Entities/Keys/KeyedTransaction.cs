using System.Runtime.ExceptionServices;
using ActorPhysics.Client;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Machine;
using ActorPhysics.Entities.Transactions;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Keys;

/// <summary>
/// A transaction under an automatic key. Its receipt holds a <see cref="CallJournal"/>, and not its result.
/// </summary>
internal sealed class KeyedTransaction<T>(
    EntityClient entities, Func<EntityTransaction, Task<T>> body, CancellationToken cancellation)
    : KeyedStep<T>, ITransactionKey
{
    private ByteString _slot = ByteString.Empty;

    // Null while the transaction must not take effect.
    private KeyUse? _use;
    private bool _isSlotTaken;
    private bool _offersReceipt;
    private bool _hasOnlyRead;

    /// <summary>A loop that polls may take more rounds in one run than in another.</summary>
    public override bool TakesPlace => !_hasOnlyRead;

    public override async Task<Done?> TryRunAsync(ByteString slot, KeyUse use)
    {
        try
        {
            return new Done(await RunAsync(slot, use).ConfigureAwait(false));
        }
        catch (EntityException) when (_isSlotTaken)
        {
            return null;
        }
    }

    public override Task<T> RunDisplacedAsync(ByteString slot) => RunAsync(slot, use: null);

    public override async Task<Done?> TryRepeatAsync(StoredStep earlier, KeyUse use)
    {
        CallReply stored = earlier.Receipt.Reply;
        if (stored.IsErased)
        {
            HasUsedSlot = earlier.Use.Place == use.Place;
            return HasUsedSlot ? throw WithoutJournal(earlier.Use) : null;
        }

        TransactionJournal notes = TransactionJournal.Parser.ParseFrom(stored.Json);
        var journal = new CallJournal(notes);
        var runner = new TransactionRunner<T>(entities, body, key: null, cancellation);
        (T? result, ExceptionDispatchInfo? failure) = await runner.ReplayAsync(journal).ConfigureAwait(false);
        if (journal.Content != earlier.Use.Content)
        {
            cancellation.ThrowIfCancellationRequested();
            return failure?.SourceException is RequestTimedOutException late ? throw late : null;
        }

        HasUsedSlot = true;
        if (earlier.Use.IsRefused)
        {
            throw new RefusedException(notes.Refusal);
        }

        EffectWatch.Note(mayHaveTakenEffect: true);
        return failure is null
            ? new Done(result!)
            : throw new Outcomes.UnreadableReplyException(failure.SourceException);
    }

    public override Task<Receipt?> ReadAsync(ByteString slot) =>
        entities.Caller.ReadReceiptAsync(TransactionResults.KeyOf(slot), slot, entities.Timeout, cancellation);

    public CallJournal NewJournal() => new(earlier: null);

    public async Task<CallReply?> FirstReplyAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        ByteString key = TransactionResults.KeyOf(_slot);
        _isSlotTaken = await entities.Caller.ReadReceiptAsync(key, _slot, timeout, cancellation)
            .ConfigureAwait(false) is not null;
        return _isSlotTaken ? Outcomes.KeyReused : null;
    }

    public async Task<bool> LooksUnusedAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        var query = new EntityRequest { Key = TransactionResults.KeyOf(_slot), Receipt = _slot };
        return entities.Caller.Local is { } local
            && await local.TryPeekAsync(query, timeout, cancellation).ConfigureAwait(false) is [];
    }

    public TransactionStep ToStep(
        EntityTransaction attempt, EntityCopy[] seen, Exception? failure, Func<ByteString> result)
    {
        bool hasChanges = Array.Exists(seen, copy => copy.Commit!.Outcomes.Count > 0);
        if (hasChanges && _use is null)
        {
            throw Displaced(_slot, "transaction");
        }

        bool keepsRefusal = failure is RefusedException && _use is not null && !attempt.WasRefusedByFilter
            && !AutomaticReceipts.LeavesKeyFree(_slot.Span, isRefused: true);
        _offersReceipt = hasChanges || keepsRefusal;

        // A failure is not stored, but its step still conflicts with a receipt that another run has stored meanwhile.
        var outcome =
            new Outcome { Origin = new Origin { Receipt = _slot }, Reply = new CallReply { Kind = ReplyKind.Failed } };
        if (_offersReceipt)
        {
            outcome.Origin.Fingerprint =
                new KeyUse(_use) { Content = attempt.Journal!.Content, IsRefused = keepsRefusal }.ToByteString();
            outcome.Reply = ReplyOf(attempt.Journal, failure);
            if (TransactionResults.HasData(outcome.Reply))
            {
                EntityCopy.LinkTo(seen, new ResultLink { Shared = _slot, IsInShared = true }, entities.Caller.Runtime);
            }
        }

        ByteString key = TransactionResults.KeyOf(_slot);
        var request = new EntityRequest { Key = key, Commit = new Commit { Outcomes = { outcome } } };
        return TransactionStep.Do(entities.Caller.Space, key.Memory, EntityRequests.Encode(request));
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
        ? new RefusedException(Receipts.ErasedRefusal)
        : new Outcomes.UnreadableReplyException(
            new EntityException(
                EntityFailure.IncompatibleState, "Its replies have been erased, or were too large to keep."));

    private async Task<T> RunAsync(ByteString slot, KeyUse? use)
    {
        _slot = slot;
        _use = use;
        _isSlotTaken = false;
        _offersReceipt = false;
        try
        {
            T result = await new TransactionRunner<T>(entities, body, this, cancellation).RunAsync()
                .ConfigureAwait(false);
            HasUsedSlot = _offersReceipt;
            _hasOnlyRead = !_offersReceipt;
            return result;
        }
        catch (RefusedException)
        {
            HasUsedSlot = _offersReceipt;
            throw;
        }
    }
}
