using System.Net;
using System.Security.Cryptography.X509Certificates;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Nodes.Access;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Wire.Requests;
using Microsoft.AspNetCore.Http;

namespace ActorPhysics.Http.Dashboard;

/// <summary>The dashboard on a node's own endpoint, where a viewer needs what a client needs: a certificate and its roles.</summary>
/// <param name="token">Stands in for a certificate. Null off loopback.</param>
internal sealed class NodeDashboard(IMonitoredNode node, DashboardToken? token)
{
    private const string LacksToken = "open the address with the token, which the node logs at its start "
        + $"(category {DashboardToken.Category}, level Information), or add ?token= with the option DashboardToken";

    private readonly DashboardSite _site = new(new NodeSource(node));

    public Task ServeAsync(HttpContext context)
    {
        X509Certificate2? certificate = context.Connection.ClientCertificate;
        var viewer = AccessPolicy.For(certificate is null ? PeerCertificate.None : PeerCertificate.Of(certificate), node.Options);
        string? refusal = MayBeRebound(context.Request) ? "over plain HTTP, address the dashboard as localhost or by IP address"
            : certificate is null && node.Options.Transport.Tls is { Enabled: true, RequireClientCertificate: true }
                ? "a client certificate is required" + (context.Request.IsHttps ? "" : ": set http.always-tls and use https")
            : viewer?.Check(new ClientRequest { Kind = RequestKind.Status }, group: null);
        if (refusal is not null)
        {
            return DashboardSite.RefuseAsync(context, StatusCodes.Status403Forbidden, refusal);
        }

        string path = context.Request.Path.Value!;
        if (certificate is not null || token?.Admits(context) == true)
        {
            return _site.ServeAsync(context, path, new Viewer(viewer, EntitiesWithheld: null));
        }

        // Off loopback a grant for everybody has opened the page. On loopback only the figures are open, as /metrics
        // is.
        if (token is not null && path is "/cluster.json" or "/group.json")
        {
            return DashboardSite.RefuseAsync(context, StatusCodes.Status403Forbidden, LacksToken);
        }

        string withheld = token is null ? "entities are shown only to a client certificate" : LacksToken;
        return _site.ServeAsync(context, path, new Viewer(viewer, withheld));
    }

    /// <summary>A web site can point its own name at loopback (DNS rebinding), and its scripts could then read the answers.</summary>
    private static bool MayBeRebound(HttpRequest request) =>
        !request.IsHttps && !request.Host.Host.Equals("localhost", StringComparison.OrdinalIgnoreCase) && !IPAddress.TryParse(request.Host.Host, out _);
}
