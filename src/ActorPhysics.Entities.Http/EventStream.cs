using ActorPhysics.Http;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace ActorPhysics.Entities.Http;

/// <summary>Writes server-sent events so that they pass proxies. ASP.NET Core's own writer has no comments, which a quiet stream needs.</summary>
internal sealed class EventStream(HttpContext http) : IDisposable
{
    private const int ReconnectMs = 1000;

    private static readonly TimeSpan LongestTimer = TimeSpan.FromDays(30);

    private readonly EntityHttpOptions _options = http.RequestServices.GetService<IOptions<EntityHttpOptions>>()?.Value ?? new EntityHttpOptions();

    // An open response would hold up the shutdown.
    private readonly CancellationTokenSource _ending = CancellationTokenSource.CreateLinkedTokenSource(
        http.RequestAborted, http.RequestServices.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping);

    public CancellationToken Ending => _ending.Token;

    public string? LastEventId => http.Request.Headers["Last-Event-ID"];

    /// <summary>Begins the response, and writes items until the client leaves or loses its access, or the node stops.</summary>
    /// <param name="firstEvent">Null to begin with only the headers.</param>
    /// <param name="beforeComment">May write events when the stream has been quiet for a while.</param>
    public async Task CopyAsync<T>(string? firstEvent, IAsyncEnumerable<T> source, Func<T, Task> write, Func<Task>? beforeComment = null)
    {
        using CancellationTokenSource? expiry = EndWithSignIn();
        IAsyncEnumerator<T> items = source.GetAsyncEnumerator(Ending);
        Task<bool> next = Task.FromResult(false);
        try
        {
            // The first event also sends the headers: a browser gives up for good on any other status.
            await BeginAsync(firstEvent, LastEventId).ConfigureAwait(false);
            while (await KeepAliveUntilAsync(next = items.MoveNextAsync().AsTask(), beforeComment).ConfigureAwait(false))
            {
                await write(items.Current).ConfigureAwait(false);
            }
        }
        catch (EntityException fault) when (fault.Failure == EntityFailure.Cliff)
        {
            await WriteAsync("cliff", "{}", id: "").ConfigureAwait(false);
        }
        catch (Exception end) when (end is OperationCanceledException or ObjectDisposedException or RefusedException)
        {
            // The client has left or lost its access, or the node stops.
        }
        finally
        {
            // An enumerator cannot be disposed of while it is moving.
            await _ending.CancelAsync().ConfigureAwait(false);
            await ((Task)next).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await items.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <param name="name">Null for an ordinary message.</param>
    public Task WriteAsync(string? name, string data, string? id) => SendAsync($"{Format(name, data, id)}\n");

    /// <summary>A browser keeps the id, and raises no event.</summary>
    public Task RenewIdAsync(string id) => SendAsync($"id: {id}\n\n");

    public void Dispose() => _ending.Dispose();

    /// <summary>
    /// The client's next connection is then authorized anew. Returns null if the sign-in does not expire.
    /// </summary>
    private CancellationTokenSource? EndWithSignIn()
    {
        AuthenticateResult? signIn = http.Features.Get<IAuthenticateResultFeature>()?.AuthenticateResult;
        if (signIn?.Properties?.ExpiresUtc is not { } expiry)
        {
            return null;
        }

        // A token is accepted for some minutes after its expiry, during which the client would reconnect every second.
        TimeProvider clock = http.RequestServices.GetService<TimeProvider>() ?? TimeProvider.System;
        TimeSpan left = TimeSpan.FromMinutes(
            Math.Clamp((expiry - clock.GetUtcNow()).TotalMinutes, 0.1, LongestTimer.TotalMinutes));
        var expired = new CancellationTokenSource(left, clock);
        expired.Token.Register(End);
        return expired;
    }

    private void End()
    {
        try
        {
            _ = _ending.CancelAsync();
        }
        catch (ObjectDisposedException)
        {
            // The stream has ended in this very moment.
        }
    }

    private Task BeginAsync(string? name, string? id)
    {
        HttpResponse response = http.Response;
        response.ContentType = "text/event-stream";
        response.Headers.CacheControl = "no-cache,no-store";
        response.Headers.Pragma = "no-cache";
        response.Headers.ContentEncoding = "identity";

        // Otherwise nginx holds the events back until its buffer is full.
        response.Headers["X-Accel-Buffering"] = "no";
        http.Features.Get<IHttpResponseBodyFeature>()?.DisableBuffering();
        string first = name is null ? "" : Format(name, "{}", id);
        return SendAsync($"{first}retry: {ReconnectMs}\n\n");
    }

    /// <summary>Sends a comment whenever the stream has been quiet for a while.</summary>
    private async Task<T> KeepAliveUntilAsync<T>(Task<T> next, Func<Task>? beforeComment)
    {
        while (true)
        {
            await ((Task)next).WaitAsync(_options.KeepAliveInterval, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (next.IsCompleted)
            {
                return await next.ConfigureAwait(false);
            }

            await (beforeComment?.Invoke() ?? Task.CompletedTask).ConfigureAwait(false);
            await SendAsync(":\n\n").ConfigureAwait(false);
        }
    }

    private static string Format(string? name, string data, string? id) =>
        (name is null ? "" : $"event: {name}\n")
        + $"data: {data.Replace("\r", "", StringComparison.Ordinal).Replace("\n", "\ndata: ", StringComparison.Ordinal)}\n"
        + (id is null ? "" : $"id: {id}\n");

    private async Task SendAsync(string text)
    {
        await http.Response.WriteAsync(text, Ending).ConfigureAwait(false);
        await http.Response.Body.FlushAsync(Ending).ConfigureAwait(false);
    }
}
