using ActorPhysics.Akka.Configuration;
using Akka.Configuration;
using Akka.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Akka;

/// <summary>Finds mistakes in the settings before the host starts, where Akka.Hosting would print them with stack traces.</summary>
public static class SettingsCheckExtensions
{
    /// <summary>
    /// Runs the application's <c>AddAkka</c> callback and checks the node's settings. It opens no port and no storage, so a setting that
    /// contradicts the stored data still fails the start.
    /// </summary>
    /// <returns>One line for each mistake; null if none was found.</returns>
    public static string? FindActorPhysicsSettingsError(this IServiceProvider services)
    {
        ArgumentNullException.ThrowIfNull(services);
        try
        {
            Config config = services.GetRequiredService<AkkaConfigurationBuilder>().Configuration.GetOrElse(Config.Empty);

            // Without groups, the persistence plugins may still add a config group, on which other settings depend.
            if (config.HasPath("actorphysics.groups"))
            {
                _ = PhysicsSettings.Read(config.WithFallback(PhysicsSettings.ReferenceFor(config)));
            }

            return null;
        }
        catch (Exception mistake) when (mistake is PhysicsConfigurationException || IsFromBinder(mistake))
        {
            return mistake.Message;
        }
    }

    // The binder has no type of exception of its own.
    private static bool IsFromBinder(Exception fault) =>
        fault is InvalidOperationException && fault.Source == typeof(ConfigurationBinder).Assembly.GetName().Name;
}
