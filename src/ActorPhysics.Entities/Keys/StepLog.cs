using ActorPhysics.Client;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Keys;

/// <summary>
/// The stored list of the steps that all runs under one key have made. Its entries are receipts with the numbers
/// 0, 1, 2 without a gap, so a run that finds the next number free knows all of them. Not thread-safe.
/// </summary>
internal sealed class StepLog(EntityCaller caller, string name)
{
    private int _length;

    public ByteString NextSlot => ByteString.CopyFromUtf8($"{name}{_length}");

    /// <summary>Call it once a transaction has stored its receipt in <see cref="NextSlot"/>.</summary>
    public void Advance() => _length++;

    /// <summary>Returns false if another run has taken the next slot.</summary>
    public async Task<bool> TryAppendAsync(KeyUse use, StepLimits limits)
    {
        var origin = new Origin { Receipt = NextSlot, Fingerprint = use.ToByteString() };
        var commit = new Commit { Outcomes = { new Outcome { Origin = origin, Reply = new CallReply() } } };
        var request = new EntityRequest { Key = ReceiptRules.KeyOfTransaction(origin.Receipt), Commit = commit };
        Reply<ReadOnlyMemory<byte>> verdict =
            await caller.AskShardAsync(request, limits.Timeout, limits.Cancellation).ConfigureAwait(false);
        if (verdict.Result.Span is not [(byte)Verdict.Done])
        {
            return false;
        }

        Advance();
        return true;
    }

    /// <summary>Yields the steps that other runs have added since the last read or write.</summary>
    public async IAsyncEnumerable<StoredStep> ReadOnAsync(StepLimits limits)
    {
        while (await ReadAsync(ReceiptRules.KeyOfTransaction(NextSlot), NextSlot, limits).ConfigureAwait(false)
            is { } receipt)
        {
            Advance();
            KeyUse use = KeyUse.Parser.ParseFrom(receipt.Fingerprint);
            if (use.Calls.Count == 0)
            {
                yield return new StoredStep(use, call: null, receipt.Reply) { HasEffect = use.HasEffect };
            }

            foreach (AnnouncedCall call in use.Calls)
            {
                yield return new StoredStep(use, call, receipt.Reply);
            }
        }
    }

    /// <summary>Returns null if the call has no receipt yet.</summary>
    public Task<Receipt?> ReadAsync(AnnouncedCall call, StepLimits limits) =>
        ReadAsync(call.Entity, call.Receipt, limits);

    /// <summary>
    /// Returns whether an announced call has changed its entity. One that has not arrived there is closed, so that it
    /// never will.
    /// </summary>
    public async Task<bool> SettleAsync(AnnouncedCall call, StepLimits limits)
    {
        Receipt? receipt = await ReadAsync(call, limits).ConfigureAwait(false);
        if (receipt is null)
        {
            var request = new EntityRequest { Key = call.Entity, Close = new Origin { Receipt = call.Receipt } };
            await caller.AskShardAsync(request, limits.Timeout, limits.Cancellation).ConfigureAwait(false);
            receipt = await ReadAsync(call, limits).ConfigureAwait(false);
        }

        return receipt is null || EffectWatch.HasEffect(receipt.Reply);
    }

    /// <summary>Whether <see cref="SettleAsync"/> has stored this receipt, and no call.</summary>
    public static bool IsClosed(Receipt? receipt) => receipt is { Fingerprint.IsEmpty: true };

    private Task<Receipt?> ReadAsync(ByteString key, ByteString receipt, StepLimits limits) =>
        caller.ReadReceiptAsync(key, receipt, limits.Timeout, limits.Cancellation);
}

/// <summary>A call or a transaction of another run.</summary>
internal sealed class StoredStep(KeyUse use, AnnouncedCall? call, CallReply reply)
{
    public KeyUse Use => use;

    /// <summary>Null for a transaction.</summary>
    public AnnouncedCall? Call => call;

    /// <summary>Holds a transaction's <see cref="TransactionJournal"/>.</summary>
    public CallReply Reply => reply;

    /// <summary>Ends a sentence that begins with the run.</summary>
    public string Change =>
        call is null ? "has committed a transaction" : $"has changed '{call.Entity.ToStringUtf8()}'";

    /// <summary>Null until it is known.</summary>
    public bool? HasEffect { get; set; }
}

/// <summary>The steps of one run may come from clients with different timeouts.</summary>
internal readonly record struct StepLimits(TimeSpan Timeout, CancellationToken Cancellation);
