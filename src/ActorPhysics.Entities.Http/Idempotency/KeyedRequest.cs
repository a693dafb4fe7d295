using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text.Json;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Stored;
using Google.Protobuf;
using Microsoft.AspNetCore.Http;

namespace ActorPhysics.Entities.Http.Idempotency;

/// <summary>The calls and transactions of one HTTP request that has an <c>Idempotency-Key</c>. Thread-safe.</summary>
internal sealed class KeyedRequest(HttpContext http, RequestKey key)
{
    private static readonly AsyncLocal<bool> IsInKeyedTransaction = new();

    private readonly ConcurrentDictionary<string, CallSequence> _calls = new(StringComparer.Ordinal);
    private readonly CallSequence _transactions = new();
    private readonly CancellationToken _aborted = http.RequestAborted;
    private readonly RepeatableIds _ids = RepeatableIds.Of(http);

    public RequestKey Key => key;

    /// <inheritdoc cref="RequestKey.Of"/>
    public static KeyedRequest? Of(HttpContext http)
    {
        // An endpoint may make its calls in parallel, and the context is not thread-safe.
        lock (http.Features)
        {
            if (http.Features.Get<KeyedRequest>() is null && RequestKey.Of(http) is { } key)
            {
                http.Features.Set(new KeyedRequest(http, key));
            }

            return http.Features.Get<KeyedRequest>();
        }
    }

    public static bool IsSame(object one, object other) => one.GetType() == other.GetType() && TryEncode(one) == TryEncode(other);

    public Task<TReply> AskAsync<TReply>(EntityRef entity, object request)
    {
        ArgumentNullException.ThrowIfNull(request);
        if (entity.IsInTransaction)
        {
            return IsInKeyedTransaction.Value
                ? entity.CallAsync<TReply>(request, idempotencyKey: null, _aborted)
                : throw new ArgumentException("The key can only protect the whole transaction. Give it the HttpContext.", nameof(entity));
        }

        return _calls.GetOrAdd(entity.ToString(), static _ => new CallSequence()).RunAsync(request, number => key.RunAsync(
            number,
            stored => KeyOwner.FindAsync(entity.Client, entity, stored, _aborted),
            stored => WithFreshKeyAsync(entity.Client, () => entity.CallAsync<TReply>(request, stored, _aborted))));
    }

    public async Task<T> TransactAsync<TRequest, T>(EntityClient entities, TRequest request, Func<EntityTransaction, Task<T>> body)
    {
        // A nested transaction would wait for its turn behind the outer one.
        RepeatableCode.RequireOutside();
        IsInKeyedTransaction.Value = true;
        object posted = Describe(request);
        if (StoredResults.IsPlain(typeof(T)))
        {
            return await RunAsync(entities, posted, body).ConfigureAwait(false);
        }

        var results = new ResultReceipt<T>(new StoredResults(http));
        EncodedResult stored = await RunAsync(entities, posted, async transaction =>
        {
            T result = await body(transaction).ConfigureAwait(true);
            return await results.WriteAsync(result).ConfigureAwait(true);
        }).ConfigureAwait(false);
        return results.Read(stored);
    }

    private static ByteString? TryEncode(object request)
    {
        try
        {
            return ValueCodec.Of(request.GetType(), JsonRole.Request).EncodeEscaped(request);
        }
        catch (Exception fault) when (fault is EntityException or NotSupportedException)
        {
            return null;
        }
    }

    private Task<T> RunAsync<T>(EntityClient entities, object posted, Func<EntityTransaction, Task<T>> body) =>
        _transactions.RunAsync(posted, number => key.RunAsync(
            number,
            stored => KeyOwner.FindAsync(entities, entity: null, stored, _aborted),
            stored => WithFreshKeyAsync(entities, () => entities.TransactAsync(stored, posted, body, _aborted))));

    private async Task<T> WithFreshKeyAsync<T>(EntityClient entities, Func<Task<T>> call)
    {
        await _ids.RequireFreshKeyAsync(entities).ConfigureAwait(false);
        return await call().ConfigureAwait(false);
    }

    /// <summary>Without a key the request is never written, so one that is too large or not storable must work with a key too.</summary>
    private object Describe<TRequest>(TRequest request)
    {
        var posted = new Posted<TRequest>($"{http.Request.Method} {http.Request.Path}{http.Request.QueryString}", request);

        // The choice is part of stored fingerprints, so it goes by the size with escapes, as in every release.
        if (TryEncode(posted) is { Length: <= StoredCodec.MaxValueBytes })
        {
            return posted;
        }

        byte[] json = JsonSerializer.SerializeToUtf8Bytes(request, StoredResults.JsonOf(http));
        return new Posted<byte[]>(posted.Target, SHA256.HashData(json));
    }

    /// <summary>Its name is part of stored fingerprints.</summary>
    private sealed record Posted<TRequest>(string Target, TRequest? Request);
}
