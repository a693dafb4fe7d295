using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace ActorPhysics.AspNetCore;

/// <summary>Enforces the option <c>NeedsAuthorization</c>.</summary>
internal sealed class OpenRoutes
{
    /// <summary>Set once the options are bound.</summary>
    public bool AreRefused { get; set; }

    /// <summary>Null unless a route would serve anybody although the application has not said so.</summary>
    public static string? FindRefusal(WebApplication app)
    {
        if (app.Services.GetService<OpenRoutes>() is not { AreRefused: true } || app.Environment.IsDevelopment()
            || app.Services.GetService<IOptions<AuthorizationOptions>>()?.Value.FallbackPolicy is not null)
        {
            return null;
        }

        string?[] open =
        [
            .. ((IEndpointRouteBuilder)app).DataSources.SelectMany(source => source.Endpoints).OfType<RouteEndpoint>()
                .Where(route => !route.Metadata.Any(IsRule))
                .Select(route => route.RoutePattern.RawText)
                .Distinct(StringComparer.Ordinal),
        ];
        if (open is [])
        {
            return null;
        }

        return $"Anybody who reaches the service could call {string.Join(", ", open)}. Set a fallback policy for "
            + "authorization, or call RequireAuthorization or AllowAnonymous on each route. If a gateway checks all "
            + "callers, set Physics__NeedsAuthorization=false.";
    }

    private static bool IsRule(object metadata) => metadata is IAuthorizeData or AuthorizationPolicy or IAllowAnonymous;
}
