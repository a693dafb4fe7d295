using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Nodes;

namespace Microsoft.Extensions.Hosting;

/// <summary>Runs a host that has a standalone node.</summary>
public static class StandaloneHostExtensions
{
    /// <summary>
    /// Runs the host until it is stopped, and disposes of it. If the node refuses to start, it writes the reason to
    /// standard error and sets the exit code 3, where <c>Run</c> would abort the process.
    /// </summary>
    public static async Task RunStandaloneActorPhysicsAsync(this IHost host)
    {
        ArgumentNullException.ThrowIfNull(host);
        try
        {
            await host.RunAsync(CancellationToken.None).ConfigureAwait(false);
        }
        catch (NodeStartException refusal)
        {
            await Console.Error.WriteLineAsync(refusal.Message).ConfigureAwait(false);
            Environment.ExitCode = ExitCodes.CannotStart;
        }
    }
}
