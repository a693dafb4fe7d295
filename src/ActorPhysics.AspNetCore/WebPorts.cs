using System.Net;
using System.Net.Sockets;
using System.Reflection;
using Akka.Configuration;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace ActorPhysics.AspNetCore;

/// <summary>
/// The web servers start after the node, which has founded or restored a cluster by then. So their ports are tried before it, if they are known.
/// </summary>
internal static class WebPorts
{
    /// <summary>Null unless a web server is certain to find its port in use.</summary>
    public static string? FindTaken(WebApplication app)
    {
        Config hocon = app.Services.GetRequiredService<AkkaConfigurationBuilder>().Configuration.GetOrElse(Config.Empty);
        string[] monitoring = hocon.GetString("actorphysics.http.address") is { } address ? [$"http://{address}"] : [];
        return UrlsOf(app).Concat(monitoring).FirstOrDefault(IsTaken) is { } url
            ? $"Listening at {url} is impossible: the port is in use by another process."
            : null;
    }

    /// <summary>In Kestrel's order of precedence.</summary>
    private static IEnumerable<string> UrlsOf(WebApplication app)
    {
        string[] Setting(string key) => app.Configuration[key]?.Split(';', StringSplitOptions.RemoveEmptyEntries) ?? [];

        if (UrlsInCode(app.Services) is not { } inCode || Setting(WebHostDefaults.PreferHostingUrlsKey) is not [])
        {
            return [];
        }

        IEnumerable<string>[] sources =
        [
            app.Configuration.GetSection("Kestrel:Endpoints").GetChildren().Select(endpoint => endpoint["Url"] ?? "").Concat(inCode),
            app.Urls,
            Setting(WebHostDefaults.ServerUrlsKey),
            Setting(WebHostDefaults.HttpPortsKey).Concat(Setting(WebHostDefaults.HttpsPortsKey)).Select(port => $"http://*:{port}"),
            ["http://localhost:5000"],
        ];
        return sources.First(urls => urls.Any());
    }

    /// <summary>Kestrel does not publish its endpoints in code. Null if they or its way of binding are not known, and nothing is tried.</summary>
    private static string[]? UrlsInCode(IServiceProvider services)
    {
        if (services.GetService<IServer>() is not WatchedKestrel)
        {
            return null;
        }

        KestrelServerOptions kestrel = services.GetRequiredService<IOptions<KestrelServerOptions>>().Value;
        SocketTransportOptions sockets = services.GetRequiredService<IOptions<SocketTransportOptions>>().Value;
        PropertyInfo? inCode = typeof(KestrelServerOptions).GetProperty("CodeBackedListenOptions", BindingFlags.Instance | BindingFlags.NonPublic);
        return inCode?.GetValue(kestrel) is List<ListenOptions> endpoints
            && kestrel.ConfigurationLoader?.Configuration is IConfigurationSection { Path: "Kestrel" }
            && sockets.CreateBoundListenSocket == SocketTransportOptions.CreateDefaultBoundListenSocket
                ? [.. endpoints.Select(endpoint => endpoint.IPEndPoint is { } address ? $"http://{address}" : "")]
                : null;
    }

    private static bool IsTaken(string url)
    {
        string named = url.Replace("://*", "://0.0.0.0", StringComparison.Ordinal).Replace("://+", "://0.0.0.0", StringComparison.Ordinal);
        if (!Uri.TryCreate(named, UriKind.Absolute, out Uri? parsed) || parsed.Port <= 0
            || !IPAddress.TryParse(parsed.Host is "localhost" ? "127.0.0.1" : parsed.Host, out IPAddress? address))
        {
            return false;
        }

        try
        {
            using Socket socket = SocketTransportOptions.CreateDefaultBoundListenSocket(new IPEndPoint(address, parsed.Port));
            return false;
        }
        catch (SocketException fault)
        {
            // Kestrel falls back to IPv4 on a machine without IPv6.
            return fault.SocketErrorCode == SocketError.AddressAlreadyInUse
                || (address.Equals(IPAddress.IPv6Any) && IsTaken($"http://*:{parsed.Port}"));
        }
    }
}
