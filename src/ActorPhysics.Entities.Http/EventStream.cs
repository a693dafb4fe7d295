using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace ActorPhysics.Http;

/// <summary>Writes server-sent events so that they pass proxies. ASP.NET Core's own writer has no comments, which a quiet stream needs.</summary>
internal sealed class EventStream(HttpContext http, EntityHttpOptions options)
{
    private const int ReconnectMs = 1000;

    public Task BeginAsync(string name, string? id)
    {
        HttpResponse response = http.Response;
        response.ContentType = "text/event-stream";
        response.Headers.CacheControl = "no-cache,no-store";
        response.Headers.Pragma = "no-cache";
        response.Headers.ContentEncoding = "identity";

        // Otherwise nginx holds the events back until its buffer is full.
        response.Headers["X-Accel-Buffering"] = "no";
        http.Features.Get<IHttpResponseBodyFeature>()?.DisableBuffering();
        return SendAsync($"{Format(name, "{}", id)}retry: {ReconnectMs}\n\n");
    }

    /// <param name="name">Null for an ordinary message.</param>
    public Task WriteAsync(string? name, string data, string? id) => SendAsync($"{Format(name, data, id)}\n");

    /// <summary>Sends a comment whenever the stream has been quiet for a while.</summary>
    /// <param name="beforeComment">May write events.</param>
    public async Task<T> KeepAliveUntilAsync<T>(Task<T> next, Func<Task> beforeComment)
    {
        while (true)
        {
            await ((Task)next).WaitAsync(options.KeepAliveInterval, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (next.IsCompleted)
            {
                return await next.ConfigureAwait(false);
            }

            await beforeComment().ConfigureAwait(false);
            await SendAsync(":\n\n").ConfigureAwait(false);
        }
    }

    private static string Format(string? name, string data, string? id) =>
        (name is null ? "" : $"event: {name}\n")
        + $"data: {data.Replace("\r", "", StringComparison.Ordinal).Replace("\n", "\ndata: ", StringComparison.Ordinal)}\n"
        + (id is null ? "" : $"id: {id}\n");

    private async Task SendAsync(string text)
    {
        await http.Response.WriteAsync(text, http.RequestAborted).ConfigureAwait(false);
        await http.Response.Body.FlushAsync(http.RequestAborted).ConfigureAwait(false);
    }
}
