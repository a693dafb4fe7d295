using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Outbox;

namespace ActorPhysics.Machines.Effects;

/// <summary>Reads a web service's response within bounds, and says what it means for the effect.</summary>
[Experimental("APINTERNAL")]
public static class HttpAnswers
{
    public const int MaxErrorBytes = 64 * 1024;

    private const int MaxDetailCharacters = 200;

    private static readonly string[] MarksOfStoredAnswers = [EffectHeaders.Stored, "Idempotency-Replayed", "Idempotent-Replayed"];

    /// <summary>Of a success that is longer than the delivery allows, one byte more is returned.</summary>
    internal static async Task<DeliveryResult> ReadAsync(
        HttpResponseMessage response, Uri? requested, EffectDelivery delivery, CancellationToken cancellation)
    {
        // The body may never arrive.
        if (Accepts((int)response.StatusCode))
        {
            delivery.History?.NoteAccepted();
        }

        if (WasRepeatedByProxy(response))
        {
            delivery.History?.NoteUnknownSend();
        }

        int maxAnswerBytes = delivery.MaxAnswerBytes;
        if (response.IsSuccessStatusCode && maxAnswerBytes == 0)
        {
            return DeliveryResult.Delivered;
        }

        int limit = response.IsSuccessStatusCode ? maxAnswerBytes + 1 : MaxErrorBytes;
        ReadOnlyMemory<byte> body = await ReadStartAsync(response.Content, limit, cancellation).ConfigureAwait(false);
        MediaTypeHeaderValue? type = response.Content.Headers.ContentType;
        DeliveryResult result;
        if (response.IsSuccessStatusCode)
        {
            result = SuccessOf(response.Content.Headers, body, maxAnswerBytes);
        }
        else
        {
            string? compression = BodyText.CompressionOf(body.Span, response.Content.Headers);
            body = compression is null ? BodyText.ToUtf8(body, type, isStrict: false) : body;
            EntityProblem? problem = EntityProblem.In(body);
            string detail = compression ?? problem?.Detail ?? Encoding.UTF8.GetString(body.Span);
            bool isFinal = delivery.FinalStatuses?.Contains((int)response.StatusCode) == true;
            result = FailureOf(response, ReasonOf(response, requested, detail), problem, isFinal);
            result = WithEarlierAttempts(result, response, problem, delivery) with { RetryAfter = RetryAfterOf(response), Answer = body };
            result = compression is null && detail.Length > 0 ? result.Quoting($": {Shorten(detail)}") : result;
        }

        return maxAnswerBytes == 0
            ? result with { Answer = default }
            : result with { Status = (int)response.StatusCode, MediaType = type?.MediaType };
    }

    /// <summary>Whether the status says that the request was not carried out.</summary>
    public static bool TurnsAway(int status) => status is 401 or 403 or 404 or 421 or 425 or 429;

    /// <summary>Whether the status says that the request was carried out. A 302 or 303 often follows finished work.</summary>
    internal static bool Accepts(int status) => status is (>= 200 and < 300) or 302 or 303;

    /// <summary>A query, a fragment or a user's name may hold a secret, and the text goes into logs.</summary>
    internal static string RedirectTo(Uri? target)
    {
        string place = target is { IsAbsoluteUri: true }
            ? target.GetComponents(UriComponents.SchemeAndServer | UriComponents.Path, UriFormat.UriEscaped)
            : "another address";
        return $"redirected to {place} (configure the service's final URL)";
    }

    private static string Shorten(string detail) => detail[..Math.Min(detail.Length, MaxDetailCharacters)];

    private static async Task<ReadOnlyMemory<byte>> ReadStartAsync(HttpContent content, int maxBytes, CancellationToken cancellation)
    {
        Stream stream = await content.ReadAsStreamAsync(cancellation).ConfigureAwait(false);
        var start = new ArrayBufferWriter<byte>();
        while (start.WrittenCount < maxBytes)
        {
            Memory<byte> room = start.GetMemory();
            int read = await stream.ReadAsync(room[..Math.Min(room.Length, maxBytes - start.WrittenCount)], cancellation).ConfigureAwait(false);
            if (read == 0)
            {
                break;
            }

            start.Advance(read);
        }

        return start.WrittenMemory;
    }

    private static DeliveryResult SuccessOf(HttpContentHeaders headers, ReadOnlyMemory<byte> body, int maxAnswerBytes)
    {
        // In UTF-8, the start of a body that is too long might pass for a whole one.
        if (body.Length > maxAnswerBytes)
        {
            return DeliveryResult.Delivered with { Answer = body };
        }

        if (BodyText.CompressionOf(body.Span, headers) is { } compression)
        {
            return DeliveryResult.InDoubt($"The request was accepted, but {compression}") with { Answer = body };
        }

        try
        {
            return DeliveryResult.Delivered with { Answer = BodyText.ToUtf8(body, headers.ContentType, isStrict: true) };
        }
        catch (DecoderFallbackException fault)
        {
            return DeliveryResult.InDoubt($"The request was accepted, but the body is not in its charset: {fault.Message}") with { Answer = body };
        }
    }

    private static string ReasonOf(HttpResponseMessage response, Uri? requested, string detail)
    {
        int status = (int)response.StatusCode;
        if (status is >= 300 and < 400 && response.Headers.Location is { } location)
        {
            detail = RedirectTo(Uri.TryCreate(requested, location, out Uri? target) ? target : location);
        }

        return $"{status} {response.ReasonPhrase}: {Shorten(detail)}";
    }

    private static DeliveryResult FailureOf(HttpResponseMessage response, string reason, EntityProblem? problem, bool isFinal)
    {
        if (response.StatusCode == HttpStatusCode.PreconditionFailed && !isFinal)
        {
            return DeliveryResult.Fenced(reason);
        }

        if (EffectStatus.IsRetryable((int)response.StatusCode) && !isFinal && !IsRefusalOfEntity(response, problem))
        {
            return DeliveryResult.Failed(reason);
        }

        bool mayHaveTakenEffect = LeavesOutcomeOpen((int)response.StatusCode)
            || response.Headers.Contains(EffectHeaders.KeyReused)
            || problem is { MayHaveTakenEffect: true };
        return mayHaveTakenEffect ? DeliveryResult.InDoubt(reason) : DeliveryResult.Refused(reason);
    }

    /// <summary>A key that the service has forgotten, a timeout, a connection that a proxy has lost, or a server error.</summary>
    private static bool LeavesOutcomeOpen(int status) => status is 410 or 408 or 460 or >= 499;

    /// <summary>Other services answer 409 while an earlier attempt under the key is still running.</summary>
    private static bool IsRefusalOfEntity(HttpResponseMessage response, EntityProblem? problem) =>
        response.StatusCode == HttpStatusCode.Conflict && problem is not null;

    /// <summary>A gateway, or a check before the lookup of the key, refuses without knowing what an earlier attempt has done.</summary>
    private static DeliveryResult WithEarlierAttempts(
        DeliveryResult result, HttpResponseMessage response, EntityProblem? problem, EffectDelivery delivery)
    {
        if (delivery.History is not { } history)
        {
            return result;
        }

        bool isRefused = result is { Outcome: DeliveryOutcome.Refused, IsInDoubt: false };
        bool isTurnedAway = problem is null ? TurnsAway((int)response.StatusCode) : !problem.MayHaveTakenEffect;
        if (isRefused || isTurnedAway)
        {
            history.Settle();
        }

        bool speaksForKey = response.StatusCode == HttpStatusCode.PaymentRequired
            || IsRefusalOfEntity(response, problem)
            || Array.Exists(MarksOfStoredAnswers, name => IsSet(response, name));
        bool isEarlierUnknown = history.HasUnsettled || !delivery.KnowsAllCopies;
        bool speaksForEarlier = speaksForKey && !history.HasSeveralKeys;
        return isRefused && (history.WasAccepted || (isEarlierUnknown && !speaksForEarlier))
            ? result.WithDoubt()
            : result;
    }

    /// <summary>Envoy can be told to count its attempts in the response.</summary>
    private static bool WasRepeatedByProxy(HttpResponseMessage response) =>
        response.Headers.TryGetValues("x-envoy-attempt-count", out IEnumerable<string>? counts) && counts.Any(count => count is not ("0" or "1"));

    private static bool IsSet(HttpResponseMessage response, string header) =>
        response.Headers.TryGetValues(header, out IEnumerable<string>? values) && values.Contains("true", StringComparer.OrdinalIgnoreCase);

    /// <summary>A date is compared with the response's own, so that the two machines' clocks need not agree.</summary>
    private static TimeSpan RetryAfterOf(HttpResponseMessage response)
    {
        RetryConditionHeaderValue? header = response.Headers.RetryAfter;
        TimeSpan? pause = header?.Delta ?? (header?.Date - (response.Headers.Date ?? DateTimeOffset.UtcNow));
        return pause > TimeSpan.Zero ? pause.Value : TimeSpan.Zero;
    }

    /// <summary>The problem details that <c>UseEntityProblemDetails</c> writes.</summary>
    private sealed record EntityProblem(bool MayHaveTakenEffect, string? Detail)
    {
        public static EntityProblem? In(ReadOnlyMemory<byte> body)
        {
            try
            {
                using var document = JsonDocument.Parse(body);
                JsonElement root = document.RootElement;
                string? text = root.TryGetProperty("detail", out JsonElement detail) ? detail.GetString() : null;
                return root.TryGetProperty("mayHaveTakenEffect", out JsonElement effect) ? new EntityProblem(effect.GetBoolean(), text) : null;
            }
            catch (Exception fault) when (fault is JsonException or InvalidOperationException)
            {
                return null;
            }
        }
    }
}
