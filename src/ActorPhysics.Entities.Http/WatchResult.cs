using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace ActorPhysics.Entities.Http;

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
            await states.NewWatchGate().RequireAsync(states.Type.KeyOf(watchedId), httpContext.RequestAborted)
                .ConfigureAwait(false);
        }

        await StreamAsync(httpContext).ConfigureAwait(false);
    }

    private async Task StreamAsync(HttpContext httpContext)
    {
        IServiceProvider services = httpContext.RequestServices;
        ILogger logger = services.GetRequiredService<ILoggerFactory>().CreateLogger("ActorPhysics.Http");
        ConcurrentQueue<UnreadableEntity> unreadable = [];
        EntityStates<TState> readable = states.SkipsUnreadable ? states : states.SkipUnreadable(unreadable.Enqueue);

        JsonSerializerOptions json = services.GetRequiredService<IOptions<JsonOptions>>().Value.SerializerOptions;
        using var output = new EventStream(httpContext);
        string first = string.IsNullOrEmpty(output.LastEventId) ? "reset" : "resumed";
        await output.CopyAsync(first, watch(readable, output.LastEventId, output.Ending), WriteAsync, ReportUnreadableAsync).ConfigureAwait(false);

        async Task WriteAsync(EntityChange<TState> change)
        {
            await ReportUnreadableAsync().ConfigureAwait(false);
            (string? name, string data) = Describe(change, json, logger);
            await output.WriteAsync(name, data, change.Token).ConfigureAwait(false);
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
