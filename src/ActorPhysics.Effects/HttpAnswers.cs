using System.Buffers;
using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Outbox;

namespace ActorPhysics.Effects;

/// <summary>Reads a web service's response within bounds, and says what it means for the effect.</summary>
internal static class HttpAnswers
{
    public const int MaxErrorBytes = 64 * 1024;

    private const int MaxDetailCharacters = 200;

    /// <param name="maxAnswerBytes">0 if nobody reads the answer. Of a longer one, one byte more is returned.</param>
    public static async Task<DeliveryResult> ReadAsync(
        HttpResponseMessage response, Uri? requested, int maxAnswerBytes, CancellationToken cancellation)
    {
        bool isSuccess = response.IsSuccessStatusCode;
        if (isSuccess && maxAnswerBytes == 0)
        {
            return DeliveryResult.Delivered;
        }

        int limit = isSuccess ? maxAnswerBytes + 1 : MaxErrorBytes;
        ReadOnlyMemory<byte> body = await ReadStartAsync(response.Content, limit, cancellation).ConfigureAwait(false);
        DeliveryResult result = isSuccess
            ? DeliveryResult.Delivered
            : FailureOf(response, requested, body) with { RetryAfter = RetryAfterOf(response) };
        return maxAnswerBytes == 0
            ? result
            : result with { Answer = body, Status = (int)response.StatusCode, MediaType = response.Content.Headers.ContentType?.MediaType };
    }

    public static string RedirectTo(Uri? target) => $"redirected to {target} (configure the service's final URL)";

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

    private static DeliveryResult FailureOf(HttpResponseMessage response, Uri? requested, ReadOnlyMemory<byte> body)
    {
        int status = (int)response.StatusCode;
        EntityProblem? problem = EntityProblem.In(body);
        string detail = problem?.Detail ?? Encoding.UTF8.GetString(body.Span);
        if (status is >= 300 and < 400 && response.Headers.Location is { } location)
        {
            detail = RedirectTo(Uri.TryCreate(requested, location, out Uri? target) ? target : location);
        }

        string reason = $"{status} {response.ReasonPhrase}: {detail[..Math.Min(detail.Length, MaxDetailCharacters)]}";
        if (response.StatusCode == HttpStatusCode.PreconditionFailed)
        {
            return DeliveryResult.Fenced(reason);
        }

        // Other services answer 409 while an earlier attempt under the key is still running.
        bool isRefusalOfEntity = response.StatusCode == HttpStatusCode.Conflict && problem is not null;
        if (EffectStatus.IsRetryable(status) && !isRefusalOfEntity)
        {
            return DeliveryResult.Failed(reason);
        }

        bool mayHaveTakenEffect = response.StatusCode == HttpStatusCode.Gone
            || response.Headers.Contains(EffectHeaders.KeyReused)
            || problem is { MayHaveTakenEffect: true };
        return mayHaveTakenEffect ? DeliveryResult.InDoubt(reason) : DeliveryResult.Refused(reason);
    }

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
