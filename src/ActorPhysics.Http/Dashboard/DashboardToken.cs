using System.Runtime.InteropServices;
using System.Security.Cryptography;
using ActorPhysics.Hosting.Configuration;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Http.Dashboard;

/// <summary>
/// Tells a viewer who can read the node's log or settings from one who merely reaches its loopback address. A request
/// through a reverse proxy can look exactly like a local one.
/// </summary>
internal sealed partial class DashboardToken(HttpSettings settings)
{
    public const string Category = "ActorPhysics.Dashboard";

    private const string Parameter = "token";

    private readonly string _token = settings.DashboardToken ?? RandomNumberGenerator.GetHexString(32, lowercase: true);

    // A browser sends a cookie to all ports of its host.
    private readonly string _cookie = $"actorphysics-dashboard-{settings.Address?.Port}";

    /// <summary>A token from the settings stays out of the log.</summary>
    public void Announce(ILogger logger)
    {
        string query = settings.DashboardToken is null ? $"?{Parameter}={_token}" : "";
        LogAddress(logger, $"{(settings.UsesTls ? "https" : "http")}://{settings.Address}/{query}");
    }

    /// <summary>
    /// Whether the request has the token. If its address has it, the browser gets it as a cookie for the next ones.
    /// </summary>
    public bool Admits(HttpContext context)
    {
        if (!Matches(context.Request.Query[Parameter]))
        {
            return Matches(context.Request.Cookies[_cookie]);
        }

        var options =
            new CookieOptions { HttpOnly = true, SameSite = SameSiteMode.Strict, Secure = context.Request.IsHttps };
        context.Response.Cookies.Append(_cookie, _token, options);
        return true;
    }

    [LoggerMessage(Level = LogLevel.Information, Message = "The dashboard is at {Address}")]
    private static partial void LogAddress(ILogger logger, string address);

    private bool Matches(string? given) =>
        CryptographicOperations.FixedTimeEquals(
            MemoryMarshal.AsBytes(given.AsSpan()), MemoryMarshal.AsBytes(_token.AsSpan()));
}
