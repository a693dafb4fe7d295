using System.Globalization;
using System.Text;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Outbox;
using Microsoft.AspNetCore.Http;

namespace ActorPhysics.Receivers.AspNetCore;

/// <summary>How a web service receives effects.</summary>
public sealed record FencedReceiverMiddlewareOptions
{
    /// <summary>Bodies beyond this are refused, in bytes.</summary>
    public int MaxBodyBytes { get; init; } = 1024 * 1024;

    /// <summary>Which cluster a request comes from, for services with several senders: by client certificate, for instance.</summary>
    public Func<HttpContext, string> SourceOf { get; init; } = static _ => "";
}

/// <summary>
/// Puts a <see cref="FencedReceiver"/> around the endpoints behind it. An endpoint runs at most once for each idempotency key; its work belongs into the
/// transaction that <see cref="FencedReceiverExtensions.GetReceiptTransaction"/> gives it, and its answer is kept with it. If it throws, or gives an answer
/// that the sender retries (<see cref="EffectStatus.IsRetryable"/>), its work is rolled back and nothing is stored.
/// <para>Refusals: 400 without a key, 403 without a proof, 410 when nobody can tell any more, 412 for a deposed sender, 413 for a large body, 422 for a key that was
/// used for something else.</para>
/// </summary>
internal sealed class FencedReceiverMiddleware(RequestDelegate next, FencedReceiver receiver, FencedReceiverMiddlewareOptions options)
{
    public async Task InvokeAsync(HttpContext context)
    {
        ReadOnlyMemory<byte>? body = await ReadBodyAsync(context.Request, context.RequestAborted).ConfigureAwait(false);
        if (body is not { } whole)
        {
            await RefuseAsync(context, StatusCodes.Status413PayloadTooLarge, $"a body may have {options.MaxBodyBytes} bytes").ConfigureAwait(false);
            return;
        }

        if (EffectOf(context, whole, out string? complaint) is not { } effect)
        {
            await RefuseAsync(context, StatusCodes.Status400BadRequest, complaint!).ConfigureAwait(false);
            return;
        }

        Receipt receipt;
        try
        {
            receipt = await receiver.ReceiveOrRetryAsync(effect, (transaction, _) => RunAsync(context, whole, transaction), IsStale, context.RequestAborted)
                .ConfigureAwait(false);
        }
        catch (EndpointFailedException failed)
        {
            await RecordedResponse.WriteAsync(context, failed.Answer).ConfigureAwait(false);
            return;
        }
        catch when (!context.Response.HasStarted)
        {
            // An outer error handler must not send the status of work that was rolled back.
            context.Response.StatusCode = StatusCodes.Status500InternalServerError;
            throw;
        }

        await AnswerAsync(context, receipt).ConfigureAwait(false);
    }

    /// <summary>
    /// Version 0.1.0 stored retryable answers. Its redirects are still replayed, because a 303 usually follows finished work. So are the statuses
    /// that were final up to release 0.3.0, whose work is committed.
    /// </summary>
    private static bool IsStale(EffectAnswer stored) =>
        stored.Status is >= StatusCodes.Status400BadRequest and not (421 or 423 or 460 or 499) && EffectStatus.IsRetryable(stored.Status);

    /// <summary>Runs the endpoint with its response held back until the transaction has committed.</summary>
    private async Task<EffectAnswer> RunAsync(HttpContext context, ReadOnlyMemory<byte> body, IReceiptTransaction transaction)
    {
        context.Features.Set(transaction);
        context.Request.Body = new MemoryStream(body.ToArray(), writable: false);
        EffectAnswer answer = await RecordedResponse.RecordAsync(context, next).ConfigureAwait(false);
        return EffectStatus.IsRetryable(answer.Status) ? throw new EndpointFailedException(answer) : answer;
    }

    private static async Task AnswerAsync(HttpContext context, Receipt receipt)
    {
        if (receipt.Answer is { } answer)
        {
            if (receipt.Verdict == ReceiptVerdict.Repeated)
            {
                context.Response.Headers["Idempotency-Replayed"] = "true";
            }

            context.Response.Headers[EffectHeaders.Stored] = "true";
            await RecordedResponse.WriteAsync(context, answer).ConfigureAwait(false);
            return;
        }

        if (receipt.Verdict == ReceiptVerdict.KeyReused)
        {
            context.Response.Headers[EffectHeaders.KeyReused] = "true";
        }

        int status = receipt.Verdict switch
        {
            ReceiptVerdict.Fenced => StatusCodes.Status412PreconditionFailed,
            ReceiptVerdict.KeyReused => StatusCodes.Status422UnprocessableEntity,
            ReceiptVerdict.TooOld => StatusCodes.Status410Gone,
            _ => StatusCodes.Status403Forbidden,
        };
        await RefuseAsync(context, status, receipt.Detail).ConfigureAwait(false);
    }

    private static Task RefuseAsync(HttpContext context, int status, string detail)
    {
        context.Response.StatusCode = status;
        context.Response.ContentType = "text/plain; charset=utf-8";
        return context.Response.WriteAsync(detail, context.RequestAborted);
    }

    /// <summary>Null when there is more than allowed.</summary>
    private async Task<ReadOnlyMemory<byte>?> ReadBodyAsync(HttpRequest request, CancellationToken cancellation)
    {
        using var whole = new MemoryStream();
        byte[] piece = new byte[16 * 1024];
        while (await request.Body.ReadAsync(piece, cancellation).ConfigureAwait(false) is var read && read > 0)
        {
            if (whole.Length + read > options.MaxBodyBytes)
            {
                return null;
            }

            await whole.WriteAsync(piece.AsMemory(0, read), cancellation).ConfigureAwait(false);
        }

        return whole.ToArray();
    }

    private IncomingEffect? EffectOf(HttpContext context, ReadOnlyMemory<byte> body, out string? complaint)
    {
        IHeaderDictionary headers = context.Request.Headers;
        string key = QuotedKey.Unquote(headers[EffectHeaders.IdempotencyKey].ToString());
        string token = headers[EffectHeaders.FencingToken].ToString();
        string emitted = headers[EffectHeaders.EmittedAt].ToString();
        string proof = headers[EffectHeaders.Certificate].ToString();
        FencingToken parsed = default;
        ulong emittedMs = 0;
        complaint = key.Length == 0 ? $"the header {EffectHeaders.IdempotencyKey} is missing"
            : token.Length > 0 && !FencingToken.TryParse(token, out parsed) ? $"the header {EffectHeaders.FencingToken} is malformed"
            : emitted.Length > 0 && !ulong.TryParse(emitted, NumberStyles.None, CultureInfo.InvariantCulture, out emittedMs) ? $"the header {EffectHeaders.EmittedAt} is malformed"
            : null;
        if (complaint is not null)
        {
            return null;
        }

        // Who says no time cannot be told from somebody late: such an effect counts as new.
        LogTime time = emitted.Length == 0 ? new LogTime((ulong)DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()) : new LogTime(emittedMs);
        return new IncomingEffect(options.SourceOf(context), key, token.Length == 0 ? null : parsed, time, body) { Certificate = Prove(proof) };
    }

    /// <summary>Null when there is no proof, or it proves nothing.</summary>
    private static ExternalizationCertificate? Prove(string proof)
    {
        byte[] bytes = new byte[Encoding.ASCII.GetMaxByteCount(proof.Length)];
        return proof.Length > 0 && Convert.TryFromBase64String(proof, bytes, out int length) ? ExternalizationProof.TryProve(bytes.AsSpan(0, length), out _, out _) : null;
    }

    /// <summary>The endpoint says that it failed: what it did is undone, and its words are passed on.</summary>
    private sealed class EndpointFailedException(EffectAnswer answer) : Exception("the endpoint failed")
    {
        public EffectAnswer Answer { get; } = answer;
    }
}
