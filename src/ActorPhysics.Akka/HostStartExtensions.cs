using System.Net.Sockets;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Nodes;
using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorPhysics.Akka;

/// <summary>Starts a host that has a node of Akka.Hosting.</summary>
public static class HostStartExtensions
{
    /// <summary>
    /// Starts the host. If the settings, the stored data, a restore or a port do not allow that, it writes the reason to standard error without a
    /// stack trace, and sets the exit code 3. Other failures are thrown.
    /// </summary>
    /// <returns>False if the start was refused. Dispose of the host then, and end the program.</returns>
    public static async Task<bool> TryStartActorPhysicsAsync(this IHost host, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(host);
        if ((host.Services.FindActorPhysicsSettingsError() ?? await StartAsync(host, cancellation).ConfigureAwait(false)) is not { } refusal)
        {
            return true;
        }

        await Console.Error.WriteLineAsync(refusal, CancellationToken.None).ConfigureAwait(false);
        Environment.ExitCode = ExitCodes.CannotStart;
        return false;
    }

    /// <returns>Why the start was refused, or null.</returns>
    private static async Task<string?> StartAsync(IHost host, CancellationToken cancellation)
    {
        ActorSystem? system = null;
        string refusal;
        try
        {
            Task<Exception> refused = StartRefusals.Intercept(host.Services);
            Task started;
            using (new EarlyStopSignals(host.Services.GetRequiredService<IHostApplicationLifetime>()))
            {
                system = host.Services.GetRequiredService<ActorSystem>();

                // The constructor of a hosted service may ask for the node, and the host would log its failure.
                _ = host.Services.GetServices<IHostedService>();
                started = host.StartAsync(cancellation);
            }

            if (await Task.WhenAny(started, refused).ConfigureAwait(false) == started)
            {
                await started.ConfigureAwait(false);
                return null;
            }

            refusal = (await refused.ConfigureAwait(false)).Message;
        }
        catch (Exception fault) when (StartRefusals.Is(fault) || IsOfPort(fault) || StartRefusals.IsOfWebServer(fault))
        {
            string prefix = StartRefusals.IsOfWebServer(fault) ? "The web server cannot start: " : "";
            refusal = prefix + fault.Message;
        }

        await StartRefusals.StopAsync(system).ConfigureAwait(false);
        return refusal.ReplaceLineEndings(" ");
    }

    private static bool IsOfPort(Exception? fault) => fault is not null
        && (fault is SocketException { SocketErrorCode: SocketError.AddressAlreadyInUse or SocketError.AddressNotAvailable }
            || IsOfPort(fault.InnerException));
}
