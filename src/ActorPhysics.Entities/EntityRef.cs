using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Client;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Collections;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Keys;
using ActorPhysics.Entities.Progress;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities;

/// <summary>A handle for one entity, which need not exist yet. It is cheap and thread-safe.</summary>
public sealed class EntityRef
{
    private readonly EntityClient _entities;
    private readonly EntityType _type;
    private readonly ByteString _key;
    private readonly EntityTransaction? _transaction;

    internal EntityRef(EntityClient entities, EntityType type, string id, EntityTransaction? transaction = null) =>
        (_entities, _type, _key, Id, _transaction) = (entities, type, type.KeyOf(id), id, transaction);

    public string Id { get; }

    internal EntityClient Client => _entities;

    internal bool IsInTransaction => _transaction is not null;

    /// <summary>Runs the request's handler, and returns its reply once the outcome is committed. The call takes effect once, also through a failover.</summary>
    /// <param name="idempotencyKey">For at least 24 hours, a repeat under this key gets this entity's first reply or refusal.</param>
    /// <param name="cancellation">Ends the wait. What was sent may still take effect.</param>
    /// <exception cref="RefusedException">The handler refused.</exception>
    /// <exception cref="EntityException">The call failed, and changed nothing.</exception>
    /// <exception cref="RequestException">No reply came. Check <see cref="RequestException.MayHaveTakenEffect"/>.</exception>
    public Task<TReply> AskAsync<TReply>(IRequest<TReply> request, string? idempotencyKey = null, CancellationToken cancellation = default) =>
        CallAsync<TReply>(request, idempotencyKey, cancellation);

    /// <summary>As <see cref="AskAsync{TReply}"/>, for a handler without a reply.</summary>
    public Task AskAsync(object request, string? idempotencyKey = null, CancellationToken cancellation = default) => CallAsync<object?>(request, idempotencyKey, cancellation);

    /// <summary>As <see cref="AskAsync{TReply}"/>, but returns a refusal as a value. Use it where a transaction goes on after one.</summary>
    /// <returns>The reply and null, or the default and the refusal.</returns>
    public Task<(TReply? Reply, RefusedException? Refusal)> AskOrRefusalAsync<TReply>(
        IRequest<TReply> request, string? idempotencyKey = null, CancellationToken cancellation = default) =>
        Track(WithRefusalAsync(SendAsync<TReply>(request, idempotencyKey, cancellation)));

    /// <summary>As <see cref="AskOrRefusalAsync{TReply}"/>, for a handler without a reply.</summary>
    /// <returns>Null unless the request was refused.</returns>
    public Task<RefusedException?> AskOrRefusalAsync(object request, string? idempotencyKey = null, CancellationToken cancellation = default) =>
        Track(RefusalOfAsync(SendAsync<object?>(request, idempotencyKey, cancellation)));

    /// <summary>
    /// As <see cref="AskAsync{TReply}"/>, and also returns the call's place in its shard's log, with the commit certificate. A call without an entry
    /// of its own, such as a read or a repeat, gets a read certificate instead. See docs/guide/entities-certificates.md.
    /// </summary>
    /// <exception cref="InvalidOperationException">The handle belongs to a transaction.</exception>
    public Task<Reply<TReply>> AskWithCertificateAsync<TReply>(
        IRequest<TReply> request, string? idempotencyKey = null, CancellationToken cancellation = default) =>
        CertifyAsync<TReply>(request, idempotencyKey, NewCertificate(), cancellation);

    /// <summary>As <see cref="AskWithCertificateAsync{TReply}"/>, for any request. The result is null if the handler has no reply.</summary>
    public Task<Reply<object?>> AskWithCertificateAsync(object request, string? idempotencyKey = null, CancellationToken cancellation = default) =>
        CertifyAsync<object?>(request, idempotencyKey, NewCertificate(), cancellation);

    /// <summary>
    /// Yields the items of a <see cref="DurableList{TItem}"/> from an index on, up to the length that it had when the reading began. It runs no
    /// handler, and loads a page at a time. Each page is a linearizable read. See docs/guide/entities-collections.md.
    /// </summary>
    /// <exception cref="ArgumentException">The entity's class declares no such collection.</exception>
    /// <exception cref="RefusedException">A read filter hides the entity.</exception>
    /// <exception cref="InvalidOperationException">The collection was emptied, replaced or deleted between two pages.</exception>
    public IAsyncEnumerable<TItem> ReadListAsync<TItem>(string name, long from = 0, CancellationToken cancellation = default)
        where TItem : notnull =>
        ReaderOf(name, isList: true, typeof(TItem)).ReadAsync(ItemKeys.Of(from), static (_, item) => (TItem)item, cancellation);

    /// <summary>As <see cref="ReadListAsync"/>, for a <see cref="DurableMap{TValue}"/>, in the order of its keys' UTF-8 bytes.</summary>
    /// <param name="after">The last key that is left out; null to begin with the first.</param>
    public IAsyncEnumerable<KeyValuePair<string, TValue>> ReadMapAsync<TValue>(
        string name, string? after = null, CancellationToken cancellation = default)
        where TValue : notnull =>
        ReaderOf(name, isList: false, typeof(TValue))
            .ReadAsync(ItemKeys.After(after), static (key, value) => KeyValuePair.Create(key.ToStringUtf8(), (TValue)value), cancellation);

    /// <summary>
    /// Follows what the functions of this entity's calls report, until it is cancelled. It begins with the running calls, or else with the one that
    /// has just ended, and waits out outages. See docs/guide/entities-progress.md.
    /// </summary>
    /// <param name="destination">Only the calls to this destination.</param>
    /// <param name="name">Only the calls with this <see cref="CallOptions.Name"/>.</param>
    /// <param name="after">A <see cref="CallProgress{T}.Token"/> of this entity, to go on from there.</param>
    /// <exception cref="RefusedException">A read filter hides the entity.</exception>
    /// <exception cref="EntityException">The token is malformed, or a piece is not of this type.</exception>
    public IAsyncEnumerable<CallProgress<T>> FollowProgressAsync<T>(
        string? destination = null, string? name = null, string? after = null, CancellationToken cancellation = default) =>
        NewProgressReader(destination, name).ReadAsync<T>(after, cancellation);

    public override string ToString() => _key.ToStringUtf8();

    [Experimental("APINTERNAL")]
    public Task<TReply> CallAsync<TReply>(object request, string? idempotencyKey, CancellationToken cancellation) =>
        Track(SendAsync<TReply>(request, idempotencyKey, cancellation));

    internal ProgressReader NewProgressReader(string? destination, string? name) => IsInTransaction
        ? throw new InvalidOperationException("Progress is no part of a transaction. Follow it through the EntityClient.")
        : new ProgressReader(_entities.Caller, _key, new ReadGate(_entities, _type, EntityReadKind.State), destination, name);

    private static async Task<RefusedException?> RefusalOfAsync(Task<object?> call) => (await WithRefusalAsync(call).ConfigureAwait(false)).Refusal;

    private static async Task<(TReply? Reply, RefusedException? Refusal)> WithRefusalAsync<TReply>(Task<TReply> call)
    {
        try
        {
            return (await call.ConfigureAwait(false), null);
        }
        catch (RefusedException refusal)
        {
            return (default, refusal);
        }
    }

    private CollectionReader ReaderOf(string name, bool isList, Type item) => _transaction is null
        ? new CollectionReader(_entities, _type, _key, CollectionReader.Describe(_type, name, isList, item))
        : throw new InvalidOperationException("Such a read would be no part of the transaction. Ask a handler that reads the items.");

    private Task<T> Track<T>(Task<T> call) => _transaction is null ? call : _transaction.Calls.Track(call);

    private CallCertificate NewCertificate() => _transaction is null
        ? new CallCertificate(_entities.Caller, _key, _entities.Timeout)
        : throw new InvalidOperationException("A call in a transaction has no certificate, because it commits only with the whole. Use AskAsync.");

    private async Task<Reply<TReply>> CertifyAsync<TReply>(
        object request, string? idempotencyKey, CallCertificate certificate, CancellationToken cancellation)
    {
        TReply result = await SendAsync<TReply>(request, idempotencyKey, cancellation, certificate).ConfigureAwait(false);
        return await certificate.AttachToAsync(result, cancellation).ConfigureAwait(false);
    }

    private async Task<TReply> SendAsync<TReply>(
        object request, string? idempotencyKey, CancellationToken cancellation, CallCertificate? certificate = null)
    {
        Handler handler = _type.HandlerOf(request);
        Message message = handler.Encode(request);
        using Activity? span = EntitySpans.StartCall(_type.Name, Id, message.Name);
        message.Context = MessageContexts.Capture();
        try
        {
            if (_entities.Rules.GuardsCalls)
            {
                await _entities.Rules.ReadAsync(_entities.Timeout, cancellation).ConfigureAwait(false);
            }

            CallReply reply = await (_transaction is null
                ? BeginAsync(message, request, idempotencyKey, certificate, cancellation)
                : BeginInTransactionAsync(_transaction, handler, message, request, idempotencyKey, cancellation))
                    .ConfigureAwait(false);
            return (TReply)reply.Unwrap(handler.Reply)!;
        }
        catch (Exception fault) when (span is not null)
        {
            span.Fail(fault);
            throw;
        }
    }

    private ValueTask<CallReply> BeginInTransactionAsync(
        EntityTransaction transaction, Handler handler, Message message, object request, string? idempotencyKey,
        CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        if (idempotencyKey is not null)
        {
            throw new ArgumentException("Give the key to the whole transaction.", nameof(idempotencyKey));
        }

        return transaction.Journal is { } journal
            ? CallAndNoteAsync(journal, handler, message, request)
            : transaction.CallAsync(_type, _key, message);
    }

    private ValueTask<CallReply> CallAndNoteAsync(
        CallJournal journal, Handler handler, Message message, object request) =>
        journal.CallAsync(
            _key, RequestFingerprint.HashOf(message.Name, request), handler.Reply is not null,
            () => _transaction!.CallAsync(_type, _key, message));

    private ValueTask<CallReply> BeginAsync(
        Message message, object request, string? idempotencyKey, CallCertificate? certificate, CancellationToken cancellation)
    {
        RepeatableCode.RequireOutside();
        if (idempotencyKey is not null)
        {
            var fingerprint = new RequestFingerprint(idempotencyKey, message.Name, request);
            return CallUnderKeyAsync(message, idempotencyKey, fingerprint, certificate, cancellation);
        }

        if (_entities.KeyScope is not { } scope)
        {
            // Without a key, a repeat gets a new reply.
            KeyScope.Current?.NoteRead(_entities);
            return _entities.Caller.CallAsync(
                _key, message, new Origin(), _entities.Timeout, cancellation, certificate);
        }

        ByteString content = RequestFingerprint.HashOf(message.Name, request);
        var call = new KeyedCall(_entities, _type, _key, message, content, certificate, cancellation);
        return new ValueTask<CallReply>(CallInScopeAsync(scope, call, cancellation));
    }

    private Task<CallReply> CallInScopeAsync(KeyScope scope, KeyedCall call, CancellationToken cancellation) =>
        scope.RunAsync(_entities, (run, use) => run.CallAsync(use, call, new(_entities.Timeout, cancellation)));

    private async ValueTask<CallReply> CallUnderKeyAsync(
        Message message, string key, RequestFingerprint fingerprint, CallCertificate? certificate,
        CancellationToken cancellation)
    {
        if (_entities.KeyScope is { } scope)
        {
            await scope.NoteOwnKeyAsync(_entities, _key, key, new(_entities.Timeout, cancellation))
                .ConfigureAwait(false);
        }

        CallReply reply = await AttemptAsync(fingerprint.NewOrigin()).ConfigureAwait(false);
        return reply is { Kind: ReplyKind.Failed, Failure: (uint)EntityFailure.KeyReused } && fingerprint.EarlierOrigin() is { } earlier
            ? await AttemptAsync(earlier).ConfigureAwait(false)
            : reply;

        ValueTask<CallReply> AttemptAsync(Origin origin) =>
            _entities.Caller.CallAsync(_key, message, origin, _entities.Timeout, cancellation, certificate);
    }
}
