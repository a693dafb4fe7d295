using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net.Http.Headers;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Machines.Effects;
using ActorPhysics.Machines.Effects.Traffic;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Outbox;

namespace ActorPhysics.Effects;

/// <summary>
/// Posts effects to a web service. Every attempt carries the headers of <see cref="EffectHeaders"/>; <c>ActorPhysics.Receivers</c> reads them at the other end,
/// and so can any service that knows what an idempotency key is. Success is any 2xx; <see cref="EffectStatus.IsRetryable"/> tells what is tried again.
/// A redirect is a failure, also if the client follows it, unless the client repeats the whole POST at its target (307, 308).
/// </summary>
/// <param name="client">Whoever makes it decides about certificates, proxies and credentials.</param>
/// <param name="address">Where to post.</param>
public sealed class HttpEffectDeliverer(HttpClient client, Uri address) : IEffectDeliverer
{
    public async Task<DeliveryResult> DeliverAsync(EffectDelivery delivery, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(delivery);
        using var request = new HttpRequestMessage(HttpMethod.Post, address) { Content = JsonOf(delivery.Effect.Payload) };
        return await SendAsync(client, request, delivery, cancellation).ConfigureAwait(false);
    }

    [Experimental("APINTERNAL")]
    public static HttpContent JsonOf(ReadOnlyMemory<byte> json) =>
        new ReadOnlyMemoryContent(json) { Headers = { ContentType = new MediaTypeHeaderValue("application/json") } };

    /// <summary>Adds the effect's headers to a request, sends it, and judges the response.</summary>
    [Experimental("APINTERNAL")]
    public static async Task<DeliveryResult> SendAsync(
        HttpClient client, HttpRequestMessage request, EffectDelivery delivery, CancellationToken cancellation)
    {
        HttpMethod method = request.Method;
        AddKey(request, delivery);
        request.Headers.Add(EffectHeaders.FencingToken, delivery.Token.ToString());
        request.Headers.Add(EffectHeaders.EmittedAt, delivery.Effect.EmittedAt.UnixMilliseconds.ToString(CultureInfo.InvariantCulture));
        request.Headers.Add(EffectHeaders.Certificate, Convert.ToBase64String(ExternalizationProof.Encode(delivery.Certificate, delivery.Configuration)));
        delivery.History?.Begin();
        try
        {
            using HttpResponseMessage response = await SendWatchedAsync(client, request, delivery.History, cancellation).ConfigureAwait(false);

            // A client that follows a 301, 302 or 303 changes the method, even if the target is the same URL.
            return response.RequestMessage is { } answered && answered.Method != method
                ? Redirected(delivery, answered.RequestUri)
                : await HttpAnswers.ReadAsync(response, request.RequestUri, delivery, cancellation).ConfigureAwait(false);
        }
        catch (HttpRequestException) when (request.Method != method)
        {
            return Redirected(delivery, request.RequestUri);
        }
        catch (HttpRequestException fault) when (WasNotSent(fault))
        {
            delivery.History?.Settle();
            throw;
        }
    }

    /// <summary>A key that the application has set takes the place of ours.</summary>
    private static void AddKey(HttpRequestMessage request, EffectDelivery delivery)
    {
        string? key = KeyIn(request.Headers) ?? KeyIn(request.Content?.Headers);
        if (key is null)
        {
            key = delivery.Key;
            request.Headers.Add(EffectHeaders.IdempotencyKey, key);
        }

        delivery.History?.NoteKey(key);
    }

    private static string? KeyIn(HttpHeaders? headers) =>
        headers is not null && headers.NonValidated.TryGetValues(EffectHeaders.IdempotencyKey, out HeaderStringValues key) ? key.ToString() : null;

    /// <summary>Adds to the history the copies of the request that the client has sent without showing their responses.</summary>
    private static async Task<HttpResponseMessage> SendWatchedAsync(
        HttpClient client, HttpRequestMessage request, AttemptHistory? history, CancellationToken cancellation)
    {
        using HttpTraffic? traffic = history is null ? null : HttpTraffic.Watch();
        try
        {
            return await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellation).ConfigureAwait(false);
        }
        finally
        {
            switch (traffic?.FindHiddenSends())
            {
                case HiddenSends.Accepted:
                    history?.NoteAccepted();
                    break;
                case HiddenSends.Unknown:
                    history?.NoteUnknownSend();
                    break;
            }
        }
    }

    private static bool WasNotSent(HttpRequestException fault) =>
        fault.HttpRequestError is HttpRequestError.NameResolutionError or HttpRequestError.ConnectionError or HttpRequestError.SecureConnectionError;

    private static DeliveryResult Redirected(EffectDelivery delivery, Uri? target)
    {
        delivery.History?.NoteAccepted();
        return DeliveryResult.Failed(HttpAnswers.RedirectTo(target));
    }
}
