using System.Globalization;
using ActorPhysics.Client.Outbox;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Http.Dashboard.Application;
using ActorPhysics.Nodes.Access;
using ActorPhysics.Nodes.Monitoring;
using Microsoft.AspNetCore.Http;

namespace ActorPhysics.Http.Dashboard;

/// <summary>Serves the page and its data to a viewer whom the caller has admitted. All its links are relative, so it works under any prefix.</summary>
internal sealed class DashboardSite
{
    private const string SecurityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
        + "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'";

    private readonly ClusterSource _source;
    private readonly ClusterPoller _poller;
    private readonly ApplicationData _application;
    private readonly WaitingData _waiting;

    public DashboardSite(ClusterSource source)
    {
        _source = source;
        _poller = new ClusterPoller(source, TimeProvider.System);
        _application = new ApplicationData(source, _poller);
        _waiting = new WaitingData(() => new RewindClient(source.Client).ReadAsync(CancellationToken.None));
    }

    public static IReadOnlyList<string> Paths { get; } =
    [
        "/", "/cluster.json", "/group.json", "/application.json", "/search.json", "/entity.json",
        "/waiting.json", "/waiting.jsonl",
        .. typeof(DashboardSite).Assembly.GetManifestResourceNames().Where(name => name != "index.html").Select(name => "/" + name),
    ];

    public static Task RefuseAsync(HttpContext context, int status, string reason)
    {
        Protect(context.Response);
        (context.Response.StatusCode, context.Response.ContentType) = (status, "text/plain; charset=utf-8");
        return context.Response.WriteAsync(reason + "\n", context.RequestAborted);
    }

    /// <param name="path">One of <see cref="Paths"/>.</param>
    public Task ServeAsync(HttpContext context, string path, Viewer viewer)
    {
        Protect(context.Response);
        string asked = (context.Request.PathBase + context.Request.Path).ToUriComponent();
        if (path == "/" && !asked.EndsWith('/'))
        {
            context.Response.Redirect($"./{asked[(asked.LastIndexOf('/') + 1)..]}/");
            return Task.CompletedTask;
        }

        return path switch
        {
            "/cluster.json" => ServeClusterAsync(context, viewer),
            "/group.json" => ServeGroupAsync(context, viewer.Roles),
            "/application.json" => _application.ServeOverviewAsync(context, viewer),
            "/search.json" => _application.ServeSearchAsync(context, viewer),
            "/entity.json" => _application.ServeEntityAsync(context, viewer),
            "/waiting.json" => _waiting.ServePageAsync(context, viewer),
            "/waiting.jsonl" => _waiting.ServeLinesAsync(context, viewer),
            _ => ServeFileAsync(context, path == "/" ? "index.html" : path[1..]),
        };
    }

    private static void Protect(HttpResponse response)
    {
        response.Headers.ContentSecurityPolicy = SecurityPolicy;
        response.Headers.XContentTypeOptions = "nosniff";
        response.Headers.CacheControl = "no-store";
    }

    private static async Task ServeFileAsync(HttpContext context, string name)
    {
        Stream file = typeof(DashboardSite).Assembly.GetManifestResourceStream(name)!;
        await using (file.ConfigureAwait(false))
        {
            context.Response.ContentType = Path.GetExtension(name) switch
            {
                ".html" => "text/html; charset=utf-8",
                ".css" => "text/css; charset=utf-8",
                ".svg" => "image/svg+xml",
                _ => "text/javascript; charset=utf-8",
            };
            await file.CopyToAsync(context.Response.Body, context.RequestAborted).ConfigureAwait(false);
        }
    }

    private async Task ServeClusterAsync(HttpContext context, Viewer viewer)
    {
        ClusterPoll poll = await _poller.LatestAsync().ConfigureAwait(false);
        ClusterPanel view = poll.View with
        {
            Entities = poll.Entities is [] || viewer.FiguresRefusal is null ? poll.Entities : null,
            Rewinds = poll.Rewinds,
            RecentFailures =
                viewer.FiguresRefusal is null ? await _application.CountFailuresAsync(poll).ConfigureAwait(false) : 0,
            Consumers = [.. poll.Consumers.Where(lag => viewer.Roles?.Require(AccessRole.Read, lag.Space) is null)],
        };
        await context.Response.WriteAsJsonAsync(view, Views.Default.ClusterPanel, contentType: null, context.RequestAborted).ConfigureAwait(false);
    }

    private async Task ServeGroupAsync(HttpContext context, AccessPolicy? viewer)
    {
        IQueryCollection query = context.Request.Query;
        if (!TryParse(query["group"], out ulong? id) || id is null || !TryParse(query["entry"], out ulong? entry) || !TryParse(query["epoch"], out ulong? epoch))
        {
            await RefuseAsync(context, StatusCodes.Status400BadRequest, "group, entry and epoch are whole numbers from 1, and group is required").ConfigureAwait(false);
            return;
        }

        var group = new GroupId(id.Value);
        ClusterPoll poll = await _poller.LatestAsync().ConfigureAwait(false);
        if (!poll.Replicas.Contains(group))
        {
            await RefuseAsync(context, StatusCodes.Status404NotFound, $"no node that answers hosts {group}").ConfigureAwait(false);
            return;
        }

        GroupPanel view = await new GroupReader(_source, poll, group, viewer).ReadAsync(entry, epoch).ConfigureAwait(false);
        await context.Response.WriteAsJsonAsync(view, Views.Default.GroupPanel, contentType: null, context.RequestAborted).ConfigureAwait(false);
    }

    private static bool TryParse(string? text, out ulong? number)
    {
        number = ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong value) && value > 0 ? value : null;
        return text is null || number is not null;
    }
}
