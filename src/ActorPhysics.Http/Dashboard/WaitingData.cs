using System.Globalization;
using ActorPhysics.Client;
using ActorPhysics.Client.Outbox;
using ActorPhysics.Nodes.Monitoring;
using Microsoft.AspNetCore.Http;

namespace ActorPhysics.Http.Dashboard;

/// <summary>
/// Serves what waits after a restore or a put-back. The list has no cap, so a viewer's pages and filters are cut from
/// one reading of it.
/// </summary>
internal sealed class WaitingData(Func<Task<WaitingList>> read)
{
    private const int PageSize = 50;
    private const int MaxRequestCharacters = 400;

    // A reading may be large, and may have the requests of an entity that has been erased since.
    private static readonly TimeSpan KeptFor = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private Reading? _last;

    /// <summary>The query may have <c>destination</c>, <c>find</c>, <c>page</c> and <c>readAt</c>.</summary>
    public Task ServePageAsync(HttpContext context, Viewer viewer) => ServeAsync(context, viewer, async () =>
    {
        IQueryCollection query = context.Request.Query;
        Reading reading = ReadingFor(NumberIn(query["readAt"]));
        WaitingList list = await reading.List.WaitAsync(context.RequestAborted).ConfigureAwait(false);
        WaitingPanel panel = PanelOf(list, reading.StartedAtMs, query);
        await context.Response
            .WriteAsJsonAsync(panel, Views.Default.WaitingPanel, contentType: null, context.RequestAborted)
            .ConfigureAwait(false);
    });

    /// <summary>A release rests on this file, so it always has the whole list, from a reading of its own.</summary>
    public Task ServeLinesAsync(HttpContext context, Viewer viewer) => ServeAsync(context, viewer, async () =>
    {
        WaitingList list = await read().WaitAsync(context.RequestAborted).ConfigureAwait(false);
        context.Response.ContentType = "application/jsonl; charset=utf-8";
        context.Response.Headers.ContentDisposition = "attachment; filename=waiting.jsonl";
        foreach (WaitingCall[] calls in list.Calls.Chunk(PageSize))
        {
            string lines = string.Concat(calls.Select(call => WaitingReport.JsonOf(call) + "\n"));
            await context.Response.WriteAsync(lines, context.RequestAborted).ConfigureAwait(false);
        }
    });

    private static async Task ServeAsync(HttpContext context, Viewer viewer, Func<Task> serve)
    {
        if (viewer.WaitingRefusal is { } refusal)
        {
            await DashboardSite.RefuseAsync(context, StatusCodes.Status403Forbidden, refusal).ConfigureAwait(false);
            return;
        }

        try
        {
            await serve().ConfigureAwait(false);
        }
        catch (RequestException failure)
        {
            await DashboardSite.RefuseAsync(context, StatusCodes.Status503ServiceUnavailable, failure.Message)
                .ConfigureAwait(false);
        }
    }

    private static WaitingPanel PanelOf(WaitingList list, long readAtMs, IQueryCollection query)
    {
        string? destination = query["destination"];
        string text = query["find"].ToString().Trim();
        WaitingCall[] matches = [.. list.Calls.Where(IsChosen)];
        int lastPage = Math.Max(1, (matches.Length + PageSize - 1) / PageSize);
        int page = (int)Math.Clamp(NumberIn(query["page"]) ?? 1, 1, lastPage);
        return new WaitingPanel(
            readAtMs,
            [.. list.Lost.Select(WaitingReport.LineOf)],
            list.Frozen,
            [.. list.Calls.CountBy(call => call.Destination)
                .Select(each => new WaitingDestination(each.Key, each.Value))],
            matches.Length,
            page,
            PageSize,
            [.. matches.Skip((page - 1) * PageSize).Take(PageSize).Select(RowOf)]);

        bool IsChosen(WaitingCall call) =>
            (destination is null || destination == call.Destination) && Mentions(call, text);
    }

    private static bool Mentions(WaitingCall call, string text) => text is "" || Array.Exists(
        [call.Entity, call.Key, call.Receiver ?? "", call.RequestType, call.Request],
        part => part.Contains(text, StringComparison.OrdinalIgnoreCase));

    private static WaitingCallRow RowOf(WaitingCall call) => new(
        call.Destination,
        call.Entity,
        call.Receiver,
        call.RequestType,
        Shorten(call.Request),
        call.Key,
        call.Since.ToUnixTimeMilliseconds(),
        call.IsReleased);

    private static string Shorten(string text) =>
        text.Length <= MaxRequestCharacters ? text : $"{text.AsSpan(0, MaxRequestCharacters)}…";

    private static long? NumberIn(string? text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number : null;

    /// <summary>Viewers also share a reading that is under way, so a page that asks again adds no load.</summary>
    /// <param name="shownAtMs">The reading that the viewer has. Null asks for a new one.</param>
    private Reading ReadingFor(long? shownAtMs)
    {
        lock (_gate)
        {
            if (_last is { } last
                && (!last.List.IsCompleted || (last.List.IsCompletedSuccessfully && last.StartedAtMs >= shownAtMs)))
            {
                return last;
            }

            long now = TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds();
            _last = new Reading(Task.Run(read), now);
            _ = _last.List.ContinueWith(_ => ForgetLaterAsync(now), TaskScheduler.Default);
            return _last;
        }
    }

    private async Task ForgetLaterAsync(long startedAtMs)
    {
        await Task.Delay(KeptFor, CancellationToken.None).ConfigureAwait(false);
        lock (_gate)
        {
            _last = _last?.StartedAtMs == startedAtMs ? null : _last;
        }
    }

    private sealed record Reading(Task<WaitingList> List, long StartedAtMs);
}
