using System.Net.ServerSentEvents;
using System.Runtime.CompilerServices;
using ActorPhysics.Entities;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorPhysics.Http;

/// <summary>A watch as server-sent events. A browser reconnects by itself when they end, with the id of the last one.</summary>
internal sealed class WatchResult<TState>(Func<string?, CancellationToken, IAsyncEnumerable<EntityChange<TState>>> watch, Func<TState, object>? view) : IResult
    where TState : class
{
    public async Task ExecuteAsync(HttpContext httpContext)
    {
        // An open response would hold up the shutdown.
        CancellationToken stopping = httpContext.RequestServices.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(httpContext.RequestAborted, stopping);
        string? after = httpContext.Request.Headers["Last-Event-ID"];
        await TypedResults.ServerSentEvents(EventsAsync(watch(after, ending.Token), after, ending.Token)).ExecuteAsync(httpContext).ConfigureAwait(false);
    }

    /// <summary>Returns null at a cliff.</summary>
    private static async ValueTask<bool?> TryMoveNextAsync(IAsyncEnumerator<EntityChange<TState>> changes)
    {
        try
        {
            return await changes.MoveNextAsync().ConfigureAwait(false);
        }
        catch (Exception end) when (end is OperationCanceledException or ObjectDisposedException or EntityException { Failure: EntityFailure.Cliff })
        {
            return end is EntityException ? null : false;
        }
    }

    private async IAsyncEnumerable<SseItem<object>> EventsAsync(IAsyncEnumerable<EntityChange<TState>> source, string? after, [EnumeratorCancellation] CancellationToken cancellation)
    {
        // The first event also sends the headers: a browser gives up for good on any other status.
        yield return new SseItem<object>(new object(), string.IsNullOrEmpty(after) ? "reset" : "resumed") { EventId = after, ReconnectionInterval = TimeSpan.FromSeconds(1) };
        IAsyncEnumerator<EntityChange<TState>> changes = source.GetAsyncEnumerator(cancellation);
        await using (changes.ConfigureAwait(false))
        {
            bool? hasNext;
            while ((hasNext = await TryMoveNextAsync(changes).ConfigureAwait(false)) == true)
            {
                (string id, TState? state, string token) = changes.Current;
                yield return new SseItem<object>(new { id, state = state is null || view is null ? state : view(state) }) { EventId = token };
            }

            if (hasNext is null)
            {
                yield return new SseItem<object>(new object(), "cliff") { EventId = "" };
            }
        }
    }
}
