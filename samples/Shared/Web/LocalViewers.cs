using System.Net;
using Microsoft.AspNetCore.Http.Extensions;

namespace ActorPhysics.Samples;

/// <summary>Who may see entities in the dashboard of a sample. A real service asks for a role of its users.</summary>
internal static class LocalViewers
{
    public const string Policy = "developer on this machine";

    /// <param name="isDeveloping">
    /// If false, nobody meets the policy. Behind a reverse proxy, anybody's request can look like a local one.
    /// </param>
    public static void AddLocalViewers(this IServiceCollection services, bool isDeveloping) =>
        services.AddAuthorizationBuilder().AddPolicy(
            Policy, policy => policy.RequireAssertion(asked => isDeveloping && IsLocal((HttpContext)asked.Resource!)));

    /// <summary>The address in the browser counts too, as a web site can point its own name at loopback.</summary>
    private static bool IsLocal(HttpContext http) =>
        http.Connection.RemoteIpAddress is { } peer
        && IPAddress.IsLoopback(peer)
        && Uri.TryCreate(http.Request.GetEncodedUrl(), UriKind.Absolute, out Uri? address)
        && address.IsLoopback;
}
