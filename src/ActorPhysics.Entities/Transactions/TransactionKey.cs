using ActorPhysics.Client.Transactions;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Keys;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Entities.Transactions;

/// <summary>
/// Reads and writes the receipts of a transaction's idempotency key. Each tenant has a receipt of its own. Callers without a tenant, and release
/// 0.4.0, use the shared one, where the first tenant leaves a copy. See docs/design/tenants.md.
/// </summary>
internal sealed partial class TransactionKey : ITransactionKey
{
    // The marks of the shared receipt. One of release 0.4.0 has none.
    private const string TenantsCopy = "t";
    private const string NoTenant = "n";

    private const int MaxCopiedBytes = 16 * 1024;

    private readonly IReadOnlyDictionary<string, string> _values = RequestValues.All;
    private readonly EntityCaller _caller;
    private readonly ILogger? _logger;
    private readonly RequestFingerprint _fingerprint;
    private readonly Origin _shared;
    private readonly ByteString? _tenantsReceipt;
    private bool _isSharedTaken;

    public TransactionKey(EntityClient entities, RequestFingerprint fingerprint)
    {
        _caller = entities.Caller;
        _logger = entities.Services.Flows.Logger;
        _fingerprint = fingerprint;
        _shared = fingerprint.NewOrigin();
        KeyOwner.Claim(_shared);
        _tenantsReceipt = TenantsReceiptOf(_caller, _shared.Receipt);
    }

    private static CallReply OfOtherCaller => Outcomes.ReplyOf(new EntityException(
        EntityFailure.KeyReused,
        "The idempotency key was used under other request values. Callers have keys of their own only if each has a tenant: see UseTenantValue."));

    private static CallReply OfUnknownTenant => Outcomes.ReplyOf(new EntityException(
        EntityFailure.KeyReused,
        "The idempotency key was used under ActorPhysics 0.4.0, which recorded no tenant. If it was this caller's, it may have taken effect."));

    /// <summary>Returns the current tenant's stored reply, or else the shared one; null if there is neither.</summary>
    public static async Task<CallReply?> FindAsync(EntityCaller caller, ByteString receipt, TimeSpan timeout, CancellationToken cancellation)
    {
        ByteString? ofTenant = TenantsReceiptOf(caller, receipt);
        (Receipt? own, Receipt? shared) = await ReadAsync(caller, receipt, ofTenant, timeout, cancellation).ConfigureAwait(false);
        return (own ?? shared)?.Reply;
    }

    public CallJournal? NewJournal() => null;

    public async Task<CallReply?> FirstReplyAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        (Receipt? own, Receipt? shared) = await ReadAsync(_caller, _shared.Receipt, _tenantsReceipt, timeout, cancellation).ConfigureAwait(false);
        _isSharedTaken = shared is not null;
        if (own is not null)
        {
            return ReplyIn(own);
        }

        return shared is null ? null : JudgeShared(shared);
    }

    public async Task<bool> LooksUnusedAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        if (_caller.Local is not { } local)
        {
            return false;
        }

        ByteString key = ReceiptRules.KeyOfTransaction(_shared.Receipt);
        ByteString[] names = _tenantsReceipt is null ? [_shared.Receipt] : [_shared.Receipt, _tenantsReceipt];
        IEnumerable<Task<byte[]?>> peeks =
            names.Select(name => local.TryPeekAsync(new EntityRequest { Key = key, Receipt = name }, timeout, cancellation).AsTask());
        return Array.TrueForAll(await Task.WhenAll(peeks).ConfigureAwait(false), receipt => receipt is []);
    }

    public TransactionStep ToStep(
        EntityTransaction attempt, EntityCopy[] seen, Exception? failure, Func<ByteString> result)
    {
        // Whatever the body has made of a filter's refusal, the key stays free unless something changes.
        if (attempt.WasRefusedByFilter && Array.TrueForAll(seen, copy => copy.Commit!.Outcomes.Count == 0))
        {
            return ToStep(new CallReply { Kind = ReplyKind.Failed }, seen);
        }

        return ToStep(failure is null ? new CallReply { Json = result() } : Outcomes.ReplyOf(failure), seen);
    }

    /// <summary>A failure leaves the key free.</summary>
    private TransactionStep ToStep(CallReply reply, EntityCopy[] seen)
    {
        if (ReceiptRules.HasData(reply))
        {
            LinkTo(seen);
        }

        KeyOwner.Record(reply, _shared);
        var commit = new Commit();
        if (_tenantsReceipt is null)
        {
            ReceiptMarks.WriteText(reply, string.Join(' ', [NoTenant, .. HashesOfIdPrefixes(seen)]));
            commit.Outcomes.Add(new Outcome { Origin = _shared, Reply = reply });
        }
        else
        {
            commit.Outcomes.Add(new Outcome { Origin = new Origin(_shared) { Receipt = _tenantsReceipt }, Reply = reply });
            if (!_isSharedTaken)
            {
                commit.Outcomes.Add(new Outcome { Origin = _shared, Reply = CopyOf(reply) });
            }
        }

        return EntitySteps.Commit(ReceiptRules.KeyOfTransaction(_shared.Receipt), commit);
    }

    private static ByteString? TenantsReceiptOf(EntityCaller caller, ByteString shared) => caller.Tenants.TenantIn(RequestValues.All) is { } tenant
        ? ByteString.CopyFromUtf8($"{shared.ToStringUtf8()}/{ReceiptMarks.HashOfTenant(tenant)}")
        : null;

    private static async Task<(Receipt? Own, Receipt? Shared)> ReadAsync(
        EntityCaller caller, ByteString shared, ByteString? own, TimeSpan timeout, CancellationToken cancellation)
    {
        Task<Receipt?> ReadOneAsync(ByteString name) => caller.ReadReceiptAsync(ReceiptRules.KeyOfTransaction(shared), name, timeout, cancellation);
        if (own is null)
        {
            return (null, await ReadOneAsync(shared).ConfigureAwait(false));
        }

        Receipt?[] both = await Task.WhenAll(ReadOneAsync(own), ReadOneAsync(shared)).ConfigureAwait(false);
        return (both[0], both[1]);
    }

    /// <summary>Without its result, the copy still tells release 0.4.0 that the transaction took effect.</summary>
    private static CallReply CopyOf(CallReply reply)
    {
        CallReply copy = reply.Json.Length <= MaxCopiedBytes ? reply.Clone() : new CallReply(reply) { Json = ByteString.Empty, IsErased = true };
        ReceiptMarks.WriteText(copy, TenantsCopy);
        return copy;
    }

    private static bool BeginsWithWord(string id, string word) =>
        id.StartsWith(word, StringComparison.Ordinal) && (id.Length == word.Length || !char.IsLetterOrDigit(id[word.Length]));

    private void LinkTo(EntityCopy[] seen)
    {
        var link = new ResultLink
        {
            Shared = _shared.Receipt,
            IsInShared = _tenantsReceipt is null || !_isSharedTaken,
            TenantSuffix = _tenantsReceipt is null ? ByteString.Empty : ByteString.CopyFrom(_tenantsReceipt.Span[_shared.Receipt.Length..]),
        };
        EntityCopy.LinkTo(seen, link, _caller.Runtime);
    }

    private CallReply ReplyIn(Receipt receipt) =>
        KeyOwner.IsAnothers(receipt.Reply, _shared) || !_fingerprint.Matches(receipt) ? Outcomes.KeyReused : receipt.Reply;

    private CallReply? JudgeShared(Receipt shared)
    {
        string[] mark = ReceiptMarks.ReadText(shared.Reply).Split(' ', StringSplitOptions.RemoveEmptyEntries);
        if (mark is [])
        {
            return _tenantsReceipt is null ? ReplyIn(shared) : JudgeUnmarked(shared);
        }

        if (_tenantsReceipt is not null)
        {
            // This may be the repeat of a request from a build that did not set the tenant yet.
            bool mayHaveTakenEffect = mark[0] == NoTenant && shared.Reply.Kind == ReplyKind.Done && _fingerprint.Matches(shared);
            return mayHaveTakenEffect ? OfOtherCaller : null;
        }

        bool hasSamePrefixes = mark.Skip(1).All(hash => _values.Any(value => ReceiptMarks.HashOf([value]) == hash));
        return mark[0] == NoTenant && hasSamePrefixes ? ReplyIn(shared) : OfOtherCaller;
    }

    /// <summary>Nothing tells this tenant's repeat from another's request. Programs that declare no tenant rely on getting the reply.</summary>
    private CallReply JudgeUnmarked(Receipt shared)
    {
        if (_caller.Tenants.IsDeclared)
        {
            return OfUnknownTenant;
        }

        if (_logger is not null)
        {
            KeyHasNoTenant(_logger, _shared.Receipt.ToStringUtf8()[1..]);
        }

        return ReplyIn(shared);
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "A transaction did not run, because its key {Key} was used under ActorPhysics 0.4.0, perhaps by another tenant. "
            + "Call UseTenantValue to refuse such a caller instead of giving it the first result")]
    private static partial void KeyHasNoTenant(ILogger logger, string key);

    /// <summary>Unless the tenant is declared, a request value with which every id begins is most likely one.</summary>
    private IEnumerable<string> HashesOfIdPrefixes(EntityCopy[] seen)
    {
        if (_values.Count == 0 || _caller.Tenants.IsDeclared)
        {
            return [];
        }

        string[] ids =
        [
            .. seen.Select(copy => copy.Key.ToStringUtf8().Split('/', 2)).Where(key => Names.IsOfApplicationType(key[0])).Select(key => key[1]),
        ];
        return _values.Where(each => IsPrefix(each.Value)).Select(each => ReceiptMarks.HashOf([each]));

        bool IsPrefix(string value) =>
            value.Length > 0 && Array.TrueForAll(ids, id => BeginsWithWord(id, value)) && Array.Exists(ids, id => id != value);
    }
}
