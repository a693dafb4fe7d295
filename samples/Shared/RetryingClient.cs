using System.Net;

namespace ActorPhysics.Samples;

/// <summary>An HTTP client that repeats each request under one idempotency key until its outcome is known.</summary>
internal sealed class RetryingClient(CancellationToken cancellation) : IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    /// <summary>Returns the body of the response, or null if the request was refused.</summary>
    /// <param name="url">Is called for each attempt, so it may choose another server.</param>
    /// <param name="key">The idempotency key; a random one by default.</param>
    public async Task<string?> SendAsync(
        HttpMethod method, Func<string> url, object? body, string? key = null, params (string Name, string Value)[] headers)
    {
        key ??= Guid.NewGuid().ToString();
        while (true)
        {
            using var request = new HttpRequestMessage(method, url()) { Content = body is null ? null : JsonContent.Create(body) };
            request.Headers.Add("Idempotency-Key", key);
            Array.ForEach(headers, header => request.Headers.Add(header.Name, header.Value));
            try
            {
                using HttpResponseMessage response = await _http.SendAsync(request, cancellation);
                return response.StatusCode == HttpStatusCode.Conflict
                    ? null
                    : await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(cancellation);
            }
            catch (HttpRequestException failure) when (IsWorthRepeating(failure.StatusCode))
            {
                await Task.Delay(100, cancellation);
            }
        }
    }

    public void Dispose() => _http.Dispose();

    private static bool IsWorthRepeating(HttpStatusCode? status) =>
        status is null or HttpStatusCode.ServiceUnavailable or HttpStatusCode.GatewayTimeout;
}
