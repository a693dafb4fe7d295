using System.Collections.Concurrent;
using System.Security.Cryptography;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Receivers;

/// <summary>The settings of a <see cref="FencedReceiver"/>.</summary>
public sealed record ReceiverOptions
{
    /// <summary>
    /// How long answers are kept, counted back from the newest effect's emission time. Older effects are refused, so it must exceed the senders'
    /// retry period.
    /// </summary>
    public TimeSpan Retention { get; init; } = TimeSpan.FromDays(30);

    /// <summary>Whether effects without a proven certificate are refused.</summary>
    public bool RequireCertificate { get; init; } = true;
}

/// <summary>
/// Processes each effect exactly once. It rejects deposed leaders, replays the stored answer to duplicates, and commits your work, the answer and the
/// fencing token in one database transaction. Thread-safe.
/// </summary>
/// <param name="store">A store on which <c>PrepareAsync</c> has been called.</param>
public sealed class FencedReceiver(IReceiptStore store, ReceiverOptions options)
{
    private static readonly TimeSpan ForgetEvery = TimeSpan.FromMinutes(10);

    /// <summary>By source, because clusters have clocks of their own: the latest time heard, and that through which answers were forgotten.</summary>
    private readonly ConcurrentDictionary<string, (long LatestMs, long ForgottenMs)> _ages = new(StringComparer.Ordinal);

    /// <param name="work">
    /// Processes the effect in the given transaction. Work outside it is not rolled back. If it throws, nothing is stored and the effect can be
    /// retried. Any returned answer is stored, including a refusal.
    /// </param>
    public Task<Receipt> ReceiveAsync(
        IncomingEffect effect, Func<IReceiptTransaction, CancellationToken, Task<EffectAnswer>> work, CancellationToken cancellation = default) =>
        ReceiveOrRetryAsync(effect, work, isStale: static _ => false, cancellation);

    /// <param name="isStale">Whether a stored answer is removed, and the work run again.</param>
    internal async Task<Receipt> ReceiveOrRetryAsync(
        IncomingEffect effect, Func<IReceiptTransaction, CancellationToken, Task<EffectAnswer>> work, Func<EffectAnswer, bool> isStale, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(effect);
        ArgumentNullException.ThrowIfNull(work);
        if (ComplaintAbout(effect) is { } complaint)
        {
            return new Receipt(ReceiptVerdict.Unproven, Answer: null, complaint);
        }

        byte[] hash = SHA256.HashData(effect.Body.Span);
        IReceiptTransaction transaction = await BeginAsync(effect, cancellation).ConfigureAwait(false);
        await using (transaction.ConfigureAwait(false))
        {
            // Held: nobody raises the fence before this transaction has ended.
            if (effect.Token is { } token
                && await transaction.ReadFenceAsync(token.Group, isHeld: true, cancellation).ConfigureAwait(false) is { } newer && token.IsOlderThan(newer))
            {
                return new Receipt(ReceiptVerdict.Fenced, Answer: null, $"token {token} is older than {newer}");
            }

            if (await transaction.FindAsync(cancellation).ConfigureAwait(false) is { } kept)
            {
                bool isSame = kept.BodyHash.AsSpan().SequenceEqual(hash);
                if (!isSame || !isStale(kept.Answer) || !await transaction.TryRemoveAsync(cancellation).ConfigureAwait(false))
                {
                    // The answer may be visible although its own commit never became durable. This one makes it so.
                    await transaction.CommitAsync(cancellation).ConfigureAwait(false);
                    return isSame
                        ? new Receipt(ReceiptVerdict.Repeated, kept.Answer, "")
                        : new Receipt(ReceiptVerdict.KeyReused, Answer: null, $"key '{effect.Key}' came with another body before");
                }
            }

            LogTime forgotten = await transaction.ReadForgottenAsync(cancellation).ConfigureAwait(false);
            if (effect.EmittedAt <= forgotten)
            {
                return new Receipt(ReceiptVerdict.TooOld, Answer: null, $"answers to effects of {effect.EmittedAt} may have been forgotten already");
            }

            EffectAnswer answer = await transaction.RunWorkAsync(() => work(transaction, cancellation), cancellation).ConfigureAwait(false);
            await transaction.KeepAsync(new KeptAnswer(hash, effect.EmittedAt, answer), cancellation).ConfigureAwait(false);
            await ForgetAsync(transaction, effect, cancellation).ConfigureAwait(false);
            await transaction.CommitAsync(cancellation).ConfigureAwait(false);
            return new Receipt(ReceiptVerdict.CarriedOut, answer, "");
        }
    }

    private string? ComplaintAbout(IncomingEffect effect) =>
        effect.Certificate is not { } certificate ? (options.RequireCertificate ? "the effect has no valid certificate" : null)
        : certificate.Token != effect.Token ? $"the certificate is of token {certificate.Token}, the effect came with {effect.Token}"
        : !string.Equals(certificate.Effect.ToString(), effect.Key, StringComparison.Ordinal) ? $"the certificate is of {certificate.Effect}"
        : null;

    /// <summary>
    /// Begins the effect's transaction. A newer token counts from the moment in which it is heard, whatever becomes of the work that comes with it: so it is committed
    /// by itself, before the work begins.
    /// </summary>
    private async Task<IReceiptTransaction> BeginAsync(IncomingEffect effect, CancellationToken cancellation)
    {
        while (true)
        {
            IReceiptTransaction transaction = await store.BeginAsync(effect.Source, effect.Key, cancellation).ConfigureAwait(false);
            try
            {
                if (effect.Token is not { } token
                    || (await transaction.ReadFenceAsync(token.Group, isHeld: false, cancellation).ConfigureAwait(false) is { } newest && !newest.IsOlderThan(token)))
                {
                    return transaction;
                }

                await transaction.RaiseFenceAsync(token, cancellation).ConfigureAwait(false);
                await transaction.CommitAsync(cancellation).ConfigureAwait(false);
            }
            catch
            {
                await transaction.DisposeAsync().ConfigureAwait(false);
                throw;
            }

            await transaction.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Now and then, with a transaction that is under way anyhow.</summary>
    private async Task ForgetAsync(IReceiptTransaction transaction, IncomingEffect effect, CancellationToken cancellation)
    {
        // No certificate covers the time: one sender whose clock is far ahead would have the answers to all others forgotten.
        long emitted = Math.Min((long)effect.EmittedAt.UnixMilliseconds, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        (long latest, long forgotten) = _ages.AddOrUpdate(effect.Source, (emitted, 0), (_, known) => known with { LatestMs = Math.Max(known.LatestMs, emitted) });
        long through = latest - (long)options.Retention.TotalMilliseconds;
        if (through - forgotten > (long)ForgetEvery.TotalMilliseconds)
        {
            await transaction.ForgetAsync(new LogTime((ulong)through), cancellation).ConfigureAwait(false);
            _ages.AddOrUpdate(effect.Source, (latest, through), (_, known) => known with { ForgottenMs = through });
        }
    }
}
