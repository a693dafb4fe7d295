using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Activities;
using ActorPhysics.Entities.Types;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using Microsoft.AspNetCore.Http;

namespace ActorPhysics.Http.Dashboard.Application;

/// <summary>Serves the data of the pages about entities, as far as the viewer may see it.</summary>
internal sealed class ApplicationData(ClusterSource source, ClusterPoller poller)
{
    // Viewers share the surveys of a poll, and none is made until somebody wants it.
    private readonly ConditionalWeakTable<ClusterPoll, Surveys> _surveys = [];

    public Task ServeOverviewAsync(HttpContext context, Viewer viewer) =>
        ServeAsync(context, viewer.FiguresRefusal, ApplicationViews.Default.ApplicationView, query => ReadOverviewAsync(query, viewer));

    public Task ServeSearchAsync(HttpContext context, Viewer viewer) =>
        ServeAsync(context, viewer.EntitiesRefusal, ApplicationViews.Default.SearchView, query => SearchAsync(query, viewer));

    public Task ServeEntityAsync(HttpContext context, Viewer viewer) =>
        ServeAsync(context, viewer.EntitiesRefusal, ApplicationViews.Default.EntityView, query => ReadEntityAsync(query, viewer));

    /// <inheritdoc cref="ActivitySurvey.Failures"/>
    public async Task<long> CountFailuresAsync(ClusterPoll poll) =>
        poll.HasEntities ? (await SurveysOf(poll).Activity.Value.ConfigureAwait(false)).Failures : 0;

    private static async Task ServeAsync<TView>(
        HttpContext context, string? refusal, JsonTypeInfo<TView> shape, Func<IQueryCollection, Task<TView>> read)
    {
        if (refusal is not null)
        {
            await DashboardSite.RefuseAsync(context, StatusCodes.Status403Forbidden, refusal).ConfigureAwait(false);
            return;
        }

        try
        {
            TView view = await read(context.Request.Query).ConfigureAwait(false);
            await context.Response.WriteAsJsonAsync(view, shape, contentType: null, context.RequestAborted).ConfigureAwait(false);
        }
        catch (ViewRefusedException failure)
        {
            await DashboardSite.RefuseAsync(context, failure.Status, failure.Message).ConfigureAwait(false);
        }
        catch (EntityException mistake)
        {
            await DashboardSite.RefuseAsync(context, StatusCodes.Status400BadRequest, mistake.Message).ConfigureAwait(false);
        }
    }

    /// <summary>The query's "type/", followed by the value of a parameter if there is one.</summary>
    private static ByteString KeyOf(IQueryCollection query, string parameter, string? rest)
    {
        string type = Names.Require(query["type"], "type");
        if (!Names.IsOfApplicationType(type))
        {
            throw new ViewRefusedException(StatusCodes.Status400BadRequest, "that is no name of an entity type");
        }

        return ByteString.CopyFromUtf8($"{type}/{(string.IsNullOrEmpty(rest) ? "" : Names.Require(rest, parameter))}");
    }

    private static Listing<TRow> Withheld<TRow>(string refusal) => new([], $"Not shown: {refusal}.");

    private Surveys SurveysOf(ClusterPoll poll) =>
        _surveys.GetOrAdd(poll, static (each, source) => new Surveys(source, each), source);

    private async Task<ApplicationView> ReadOverviewAsync(IQueryCollection query, Viewer viewer)
    {
        ClusterPoll poll = await poller.LatestAsync().ConfigureAwait(false);
        if (!poll.HasEntities)
        {
            throw new ViewRefusedException(StatusCodes.Status404NotFound, "no node that answers hosts entities");
        }

        Surveys surveys = SurveysOf(poll);
        Task<OwedSurvey>? reading = viewer.OutboxRefusal is null ? surveys.Owed.Value : null;
        ActivitySurvey activity = await surveys.Activity.Value.ConfigureAwait(false);
        OwedSurvey? owed = reading is null ? null : await reading.ConfigureAwait(false);
        (CallSummary total, CallFigures[] steps) = activity.Select(query["type"], query["request"]);
        string? itemsRefusal = viewer.OutboxRefusal ?? viewer.EntitiesRefusal;
        return new ApplicationView(
            activity.CountedNodes,
            activity.Gaps,
            RecentCalls.StepMs / 1000,
            total,
            steps,
            activity.ListRequests(),
            viewer.EntitiesRefusal is { } hidden ? Withheld<BusyRow>(hidden) : new(activity.ListBusiest(), Note: null),
            viewer.OutboxRefusal is { } denial ? Withheld<QueueRow>(denial) : owed!.ListQueues(),
            itemsRefusal is null ? owed!.ListRunning() : Withheld<RunningRow>(itemsRefusal),
            itemsRefusal is null ? owed!.ListDead() : Withheld<DeadLetterRow>(itemsRefusal),
            activity.ListConsumers(showsData: viewer.EntitiesRefusal is null),
            viewer.EntitiesRefusal is null ? activity.ListSetAside() : [],
            activity.ListDeliveries(),
            activity.ListFailedRequests());
    }

    private async Task<SearchView> SearchAsync(IQueryCollection query, Viewer viewer)
    {
        // An id that was copied from a log or a mail often comes with spaces.
        ByteString prefix = KeyOf(query, "prefix", query["prefix"].ToString().Trim());
        ByteString after = query.ContainsKey("after") ? KeyOf(query, "after", query["after"]) : ByteString.Empty;
        EntityShards shards = await FindShardsAsync().ConfigureAwait(false);
        SearchView found = await new EntityReader(shards).SearchAsync(prefix, after).ConfigureAwait(false);
        if (found.Rows is [])
        {
            await RequireKnownTypeAsync(query).ConfigureAwait(false);
        }

        var report = new ReadReport
        {
            Prefix = ByteString.CopyFromUtf8($"{query["type"]}/"),
            Now = (ulong)TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds(),
            Step = query["step"].ToString(),
        };
        return found with { Report = await ReportReader.ReadAsync(shards, report, viewer.OutboxRefusal).ConfigureAwait(false) };
    }

    private async Task<EntityView> ReadEntityAsync(IQueryCollection query, Viewer viewer)
    {
        Names.Require(query["id"], "id");
        ByteString key = KeyOf(query, "id", query["id"]);
        if (!long.TryParse((string?)query["before"] ?? "0", NumberStyles.None, CultureInfo.InvariantCulture, out long before))
        {
            throw new ViewRefusedException(StatusCodes.Status400BadRequest, "before is the number of an event");
        }

        var reader = new EntityReader(await FindShardsAsync().ConfigureAwait(false));
        string? childrenFrom = query.ContainsKey("children") ? query["from"].ToString() : null;
        EntityView entity =
            await reader.ReadAsync(key, before, childrenFrom, viewer.OutboxRefusal).ConfigureAwait(false);
        if (entity is { State: null, Events: [] })
        {
            await RequireKnownTypeAsync(query).ConfigureAwait(false);
        }

        return entity;
    }

    private async Task RequireKnownTypeAsync(IQueryCollection query)
    {
        string type = query["type"].ToString();
        ClusterPoll poll = await poller.LatestAsync().ConfigureAwait(false);
        if (await KnownTypes.IsUnknownAsync(source, poll, type).ConfigureAwait(false))
        {
            throw new ViewRefusedException(StatusCodes.Status404NotFound, $"no node knows the entity type '{type}'");
        }
    }

    private async Task<EntityShards> FindShardsAsync() =>
        (await poller.LatestAsync().ConfigureAwait(false)).Shards
        ?? throw new ViewRefusedException(StatusCodes.Status503ServiceUnavailable, "the config group names no shards of entities");

    private sealed class Surveys(ClusterSource source, ClusterPoll poll)
    {
        public Lazy<Task<ActivitySurvey>> Activity { get; } = new(() => ActivitySurvey.ReadAsync(source, poll));

        public Lazy<Task<OwedSurvey>> Owed { get; } = new(() => poll.Shards is { } shards
            ? OwedSurvey.ReadAsync(shards, shards.Map.Shards)
            : Task.FromResult(new OwedSurvey([], "The config group does not name the shards.")));
    }
}
