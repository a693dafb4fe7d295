using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text.Json;
using ActorPhysics.Entities;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace ActorPhysics.Http;

/// <summary>A watch as server-sent events. A browser reconnects by itself when they end, with the id of the last one.</summary>
/// <param name="watchedId">Null if it watches a prefix.</param>
internal sealed partial class WatchResult<TState>(
    EntityStates<TState> states,
    Func<EntityStates<TState>, string?, CancellationToken, IAsyncEnumerable<EntityChange<TState>>> watch,
    Func<TState, object>? view,
    string? watchedId = null) : IResult
    where TState : class
{
    private const string LeftOutEvent = "omitted";

    // A value that the endpoint or its filter has set is gone by the time that its result runs.
    private readonly ImmutableSortedDictionary<string, string>? _values = RequestValues.Current;

    public async Task ExecuteAsync(HttpContext httpContext)
    {
        using RequestValues.Scope values = RequestValues.Replace(_values);
        if (watchedId is not null)
        {
            await states.NewGate().RequireAsync(states.Type.KeyOf(watchedId), httpContext.RequestAborted).ConfigureAwait(false);
        }

        await StreamAsync(httpContext).ConfigureAwait(false);
    }

    private async Task StreamAsync(HttpContext httpContext)
    {
        // An open response would hold up the shutdown.
        IServiceProvider services = httpContext.RequestServices;
        CancellationToken stopping = services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(httpContext.RequestAborted, stopping);
        ILogger logger = services.GetRequiredService<ILoggerFactory>().CreateLogger("ActorPhysics.Http");
        ConcurrentQueue<UnreadableEntity> unreadable = [];
        EntityStates<TState> readable = states.SkipsUnreadable ? states : states.SkipUnreadable(unreadable.Enqueue);

        string? after = httpContext.Request.Headers["Last-Event-ID"];
        IAsyncEnumerator<EntityChange<TState>> changes = watch(readable, after, ending.Token).GetAsyncEnumerator(ending.Token);
        var output = new EventStream(httpContext, services.GetService<IOptions<EntityHttpOptions>>()?.Value ?? new EntityHttpOptions());
        JsonSerializerOptions json = services.GetRequiredService<IOptions<JsonOptions>>().Value.SerializerOptions;
        Task<bool> next = Task.FromResult(false);
        try
        {
            // The first event also sends the headers: a browser gives up for good on any other status.
            await output.BeginAsync(string.IsNullOrEmpty(after) ? "reset" : "resumed", after).ConfigureAwait(false);
            while (await output.KeepAliveUntilAsync(next = changes.MoveNextAsync().AsTask(), ReportUnreadableAsync).ConfigureAwait(false))
            {
                await ReportUnreadableAsync().ConfigureAwait(false);
                (string? name, string data) = Describe(changes.Current, json, logger);
                await output.WriteAsync(name, data, changes.Current.Token).ConfigureAwait(false);
            }
        }
        catch (EntityException fault) when (fault.Failure == EntityFailure.Cliff)
        {
            await output.WriteAsync("cliff", "{}", id: "").ConfigureAwait(false);
        }
        catch (Exception end) when (end is OperationCanceledException or ObjectDisposedException or RefusedException)
        {
            // The client has left or lost its access, or the node stops.
        }
        finally
        {
            // An enumerator cannot be disposed of while it is moving.
            await ending.CancelAsync().ConfigureAwait(false);
            await ((Task)next).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await changes.DisposeAsync().ConfigureAwait(false);
        }

        async Task ReportUnreadableAsync()
        {
            while (unreadable.TryDequeue(out UnreadableEntity? each))
            {
                LeftOut(logger, fault: null, $"{each}");
                await output.WriteAsync(LeftOutEvent, JsonSerializer.Serialize(new { id = each.Id }, json), id: null).ConfigureAwait(false);
            }
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "A state was left out of a stream of events: {State}")]
    private static partial void LeftOut(ILogger logger, Exception? fault, string state);

    private (string? Name, string Data) Describe(EntityChange<TState> change, JsonSerializerOptions json, ILogger logger)
    {
        try
        {
            object? state = change.State is null || view is null ? change.State : view(change.State);
            return (null, JsonSerializer.Serialize(new { id = change.Id, state }, json));
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            LeftOut(logger, fault, change.Id);
            return (LeftOutEvent, JsonSerializer.Serialize(new { id = change.Id }, json));
        }
    }
}
