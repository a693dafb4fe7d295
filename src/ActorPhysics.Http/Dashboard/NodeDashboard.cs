using System.Net;
using System.Security.Cryptography.X509Certificates;
using ActorPhysics.Hosting.Access;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Hosting.Transport;
using ActorPhysics.Wire.Requests;
using Microsoft.AspNetCore.Http;

namespace ActorPhysics.Http.Dashboard;

/// <summary>The dashboard on a node's own endpoint, where a viewer needs what a client needs: a certificate and its roles.</summary>
/// <param name="isOnLoopback">Whether the endpoint listens only there.</param>
internal sealed class NodeDashboard(IMonitoredNode node, bool isOnLoopback)
{
    private static readonly string[] ProxyHeaders = ["Forwarded", "Via", "X-Forwarded-For", "X-Real-IP"];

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

        // An endpoint that asks for no certificate may have been opened to others for its figures.
        bool isKnown = certificate is not null || IsLocal(context.Request);
        string? withheld = isKnown ? null : "entities are shown only to a client certificate, or on loopback without a proxy";
        return _site.ServeAsync(context, context.Request.Path.Value!, new Viewer(viewer, withheld));
    }

    private bool IsLocal(HttpRequest request) => isOnLoopback && !ProxyHeaders.Any(request.Headers.ContainsKey);

    /// <summary>A web site can point its own name at loopback (DNS rebinding), and its scripts could then read the answers.</summary>
    private static bool MayBeRebound(HttpRequest request) =>
        !request.IsHttps && !request.Host.Host.Equals("localhost", StringComparison.OrdinalIgnoreCase) && !IPAddress.TryParse(request.Host.Host, out _);
}
