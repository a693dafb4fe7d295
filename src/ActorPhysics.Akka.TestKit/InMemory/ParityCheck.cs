using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Effects;
using ActorPhysics.Entities.Server.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Akka.Testing.InMemory;

/// <summary>Finds what a test supplies or overrides, and without which the application would fail on a real node.</summary>
/// <param name="machinesOnDisk">The machines for which the application's own settings say <c>storage = disk</c>.</param>
internal sealed partial class ParityCheck(IServiceProvider services, PhysicsSetup application, string[] machinesOnDisk)
{
    /// <exception cref="PhysicsConfigurationException">There is a difference, and the test requires that there be none.</exception>
    public void Run(PhysicsSettings settings)
    {
        List<string> differences = [.. OfStandIns(settings).Distinct(StringComparer.Ordinal), .. OfStorage()];

        // A web application gets its default clock only when it is built, after the test's.
        if (services.GetService<ClockOfTestOnly>() is not null && !services.GetServices<TimeProvider>().Contains(TimeProvider.System))
        {
            differences.Add("Only the test registers a TimeProvider. Call services.AddSingleton(TimeProvider.System) in the application.");
        }

        if (differences.Count == 0)
        {
            return;
        }

        string report = $"What works in this test host may fail on a node:{ShortList.Of(differences)}";
        if (services.GetService<Required>() is not null)
        {
            throw new PhysicsConfigurationException(report);
        }

        if (services.GetService<ILoggerFactory>() is { } loggers)
        {
            Differs(loggers.CreateLogger("ActorPhysics.Testing"), report);
        }
    }

    private IEnumerable<string> OfStandIns(PhysicsSettings settings) =>
        services.GetServices<StandIns>().SelectMany(each => each.Deliverers.Names.SelectMany(name => OfStandIn(each.Deliverers, name, settings)));

    private IEnumerable<string> OfStandIn(EffectDeliverers standIns, string name, PhysicsSettings settings)
    {
        if (!application.Effects.TryGet(name, out IEffectDeliverer? real))
        {
            bool isInSettings = settings.Destinations.Any(each => each.Name == name);
            return isInSettings ? [] : [$"Only the test has the destination '{name}'. Register it in the application."];
        }

        standIns.TryGet(name, out IEffectDeliverer? standIn);
        return TestAccess.RequestsOf(real) is { } own && TestAccess.RequestsOf(standIn) is { } replacing
            ? replacing.Except(own).Select(type => $"The destination '{name}' takes {type.Name} only in the test.")
            : [];
    }

    private IEnumerable<string> OfStorage()
    {
        foreach (string name in machinesOnDisk)
        {
            if (application.Machines.TryGet(name, out StateMachineDefinition? machine)
                && TestAccess.ObstacleToDisk(machine) is { } obstacle)
            {
                yield return $"storage = disk is not possible for '{name}', because {obstacle}.";
            }
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Report}")]
    private static partial void Differs(ILogger logger, string report);

    /// <summary>Registered by <see cref="InMemoryExtensions.RequireNodeParity"/>.</summary>
    internal sealed class Required;

    /// <summary>Registered if the application has no <see cref="TimeProvider"/> for the test's to replace.</summary>
    internal sealed class ClockOfTestOnly;
}
