using ActorPhysics.Akka;
using ActorPhysics.AspNetCore;
using ActorPhysics.Nodes;
using Microsoft.AspNetCore.Diagnostics.HealthChecks;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Serves and runs an application that has called <see cref="ActorPhysicsBuilderExtensions.AddActorPhysics"/>.</summary>
public static partial class ActorPhysicsApplicationExtensions
{
    /// <summary>
    /// Answers every failure with problem details, sheds overload, and maps <c>/healthz</c> and <c>/readyz</c>. Call it before other middleware.
    /// </summary>
    public static WebApplication UseActorPhysics(this WebApplication app)
    {
        ArgumentNullException.ThrowIfNull(app);
        app.UseExceptionHandler();
        app.UseStatusCodePages();
        app.UseEntityProblemDetails();
        app.Use(BadRequests.ExplainAsync);

        // Mapping the probes would throw the mistake that RunActorPhysicsAsync reports.
        if (app.Services.FindActorPhysicsSettingsError() is not null)
        {
            return app;
        }

        // Otherwise a fallback policy for authorization would have Kubernetes restart healthy nodes.
        app.MapHealthChecks("/healthz", ChecksTagged("live")).AllowAnonymous().WithoutAdmission();
        app.MapHealthChecks("/readyz", ChecksTagged("ready")).AllowAnonymous().WithoutAdmission();
        return app;
    }

    /// <summary>
    /// Runs the application until it is stopped, and disposes of it. Unlike <c>Run</c>, it reports a refused start in one line with the exit code 3,
    /// and stops in order if SIGTERM comes during the start.
    /// </summary>
    public static async Task RunActorPhysicsAsync(this WebApplication app)
    {
        ArgumentNullException.ThrowIfNull(app);
        await using (app.ConfigureAwait(false))
        {
            if ((app.Services.FindActorPhysicsSettingsError() ?? OpenRoutes.FindRefusal(app)
                ?? WebPorts.FindTaken(app)) is { } error)
            {
                await Console.Error.WriteLineAsync(error, CancellationToken.None).ConfigureAwait(false);
                Environment.ExitCode = ExitCodes.CannotStart;
                return;
            }

            try
            {
                if (!await app.TryStartActorPhysicsAsync(CancellationToken.None).ConfigureAwait(false))
                {
                    return;
                }
            }
            catch (OperationCanceledException) when (app.Lifetime.ApplicationStopping.IsCancellationRequested)
            {
                StoppedDuringStart(app.Logger);
            }

            await app.WaitForShutdownAsync(CancellationToken.None).ConfigureAwait(false);
        }
    }

    private static HealthCheckOptions ChecksTagged(string tag) => new() { Predicate = check => check.Tags.Contains(tag) };

    [LoggerMessage(Level = LogLevel.Warning, Message = "The service is stopped during its start.")]
    private static partial void StoppedDuringStart(ILogger logger);
}
