using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Sockets;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Nodes.Storage;
using ActorPhysics.Nodes.Transport;
using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Akka.Configuration;

/// <summary>Keeps a start that an operator must mend apart from one that fails by a bug, and from those who would print its stack trace.</summary>
[Experimental("APINTERNAL")]
public static class StartRefusals
{
    private const string WebServerMark = "ActorPhysics.WebServer";

    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(15);

    internal static bool Is(Exception fault) =>
        fault is PhysicsConfigurationException or JournalUnfitException or NodeStartException or StorageException or TransportConfigurationException;

    internal static bool IsOfWebServer(Exception fault) => fault.Data.Contains(WebServerMark);

    /// <summary>Makes a refusal of what the web server's start has thrown. The exception keeps its type, for programs that catch it.</summary>
    public static void MarkAsOfWebServer(Exception fault) => fault.Data[WebServerMark] = true;

    /// <summary>Call it before the host starts. The task completes only if the node refuses within Akka's hosted service.</summary>
    /// <exception cref="PhysicsConfigurationException">The port of Akka.Remote is in use.</exception>
    public static Task<Exception> Intercept(IServiceProvider services)
    {
        var akka = services.GetRequiredService<AkkaConfigurationBuilder>();
        var refused = new TaskCompletionSource<Exception>(TaskCreationOptions.RunContinuationsAsynchronously);
        HostedNode? node = akka.Setups.OfType<HostedNode>().FirstOrDefault();
        node?.Refused = refused;
        if (node is not { HasSystem: true })
        {
            ProbeRemoting(akka.Configuration.GetOrElse(Config.Empty));
        }

        return refused.Task;
    }

    /// <summary>Lets a refused node give its storage back.</summary>
    public static Task StopAsync(ActorSystem? system)
    {
        if (system is null)
        {
            return Task.CompletedTask;
        }

        NodeExit.Of(system).MarkReported();
        return Task.WhenAny(system.Terminate(), Task.Delay(StopTimeout, CancellationToken.None));
    }

    private static void ProbeRemoting(Config config)
    {
        const string Tcp = "akka.remote.dot-netty.tcp";
        if (config.GetString("akka.actor.provider", "local") == "local" || config.GetString($"{Tcp}.tcp-reuse-addr") is not ("off" or "false"))
        {
            return;
        }

        string host = config.GetString($"{Tcp}.hostname", "");
        if (!IPAddress.TryParse(host == "localhost" ? "127.0.0.1" : host, out IPAddress? address))
        {
            return;
        }

        try
        {
            Listener.Probe(new(address, config.GetInt($"{Tcp}.port")), hasTls: true);
        }
        catch (TransportConfigurationException fault) when (fault.InnerException is SocketException)
        {
            throw new PhysicsConfigurationException($"Akka.Remote: {fault.Message}");
        }
    }
}
