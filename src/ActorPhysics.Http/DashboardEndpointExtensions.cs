using ActorPhysics.Client;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Http.Dashboard;
using ActorPhysics.Nodes.Monitoring;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Adds the read-only dashboard to an application's web server.</summary>
public static class DashboardEndpointExtensions
{
    private const string DefaultPrefix = "/actorphysics";

    /// <summary>
    /// Serves the dashboard through the node of <c>AddActorPhysics</c> or <c>WithActorPhysics</c>, or one registered as <see cref="IMonitoredNode"/>.
    /// Whoever passes the application's authorization sees all of it but the entities themselves: see <see cref="ShowEntitiesTo"/>.
    /// </summary>
    /// <returns>
    /// Call <c>RequireAuthorization</c> on it. The page is refused until the application has a rule for it.
    /// </returns>
    public static IEndpointConventionBuilder MapActorPhysicsDashboard(this IEndpointRouteBuilder endpoints, string prefix = DefaultPrefix)
    {
        DashboardSite? site = null;
        return Map(endpoints, prefix, (context, path) => NodeOf(context.RequestServices) is { } node
            ? ServeAsync(site ??= new DashboardSite(new NodeSource(node)), context, path)
            : DashboardSite.RefuseAsync(context, StatusCodes.Status503ServiceUnavailable, "no ActorPhysics node has started in this application: add one, or pass a client to MapActorPhysicsDashboard"));
    }

    /// <summary>Serves the dashboard through a client, for an application that is not a node. The client's roles limit what it shows.</summary>
    /// <inheritdoc cref="MapActorPhysicsDashboard(IEndpointRouteBuilder, string)" path="/returns"/>
    public static IEndpointConventionBuilder MapActorPhysicsDashboard(this IEndpointRouteBuilder endpoints, ActorPhysicsClient client, string prefix = DefaultPrefix)
    {
        ArgumentNullException.ThrowIfNull(client);
        var site = new DashboardSite(new ClientSource(client));
        return Map(endpoints, prefix, (context, path) => ServeAsync(site, context, path));
    }

    /// <summary>
    /// Lets the viewers who meet an authorization policy search for entities, and see their ids, states, timers, owed work and events. That covers
    /// all entities, and no <c>IEntityFilter</c> runs. Without this call, a mapped dashboard shows those to nobody, except for the ids in the
    /// effects of a group.
    /// </summary>
    /// <param name="dashboard">What <c>MapActorPhysicsDashboard</c> has returned.</param>
    /// <param name="policy">The name of a policy of ASP.NET Core's authorization. Its resource is the <see cref="HttpContext"/>.</param>
    public static IEndpointConventionBuilder ShowEntitiesTo(this IEndpointConventionBuilder dashboard, string policy)
    {
        ArgumentNullException.ThrowIfNull(dashboard);
        ArgumentException.ThrowIfNullOrEmpty(policy);
        return dashboard.WithMetadata(new EntityReaders(policy));
    }

    private static RouteGroupBuilder Map(IEndpointRouteBuilder endpoints, string prefix, Func<HttpContext, string, Task> serve)
    {
        RouteGroupBuilder routes = endpoints.MapGroup(prefix);
        foreach (string path in DashboardSite.Paths)
        {
            routes.MapMethods(path, [HttpMethods.Get, HttpMethods.Head], context => serve(context, path));
        }

        return routes;
    }

    internal static IMonitoredNode? NodeOf(IServiceProvider services) =>
        services.GetService<IMonitoredNode>()
        ?? (MonitoredNodes.ByApplication.TryGetValue(services.GetRequiredService<IHostApplicationLifetime>(), out IMonitoredNode? node) ? node : null);

    private static async Task ServeAsync(DashboardSite site, HttpContext context, string path)
    {
        if (!await HasAuthorizationRuleAsync(context).ConfigureAwait(false))
        {
            await DashboardSite.RefuseAsync(context, StatusCodes.Status403Forbidden, "say who may see the dashboard: call RequireAuthorization() or AllowAnonymous() on MapActorPhysicsDashboard()")
                .ConfigureAwait(false);
            return;
        }

        var viewer = new Viewer(Roles: null, await EntityReaders.FindRefusalAsync(context).ConfigureAwait(false));
        await site.ServeAsync(context, path, viewer).ConfigureAwait(false);
    }

    private static async Task<bool> HasAuthorizationRuleAsync(HttpContext context) =>
        context.GetEndpoint()!.Metadata.Any(item => item is IAuthorizeData or AuthorizationPolicy or IAllowAnonymous)
        || (context.RequestServices.GetService<IAuthorizationPolicyProvider>() is { } policies && await policies.GetFallbackPolicyAsync().ConfigureAwait(false) is not null);
}
