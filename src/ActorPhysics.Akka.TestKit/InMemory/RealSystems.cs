using ActorPhysics.Entities.Events;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Akka.Testing.InMemory;

/// <summary>The names of one call of <see cref="InMemoryExtensions.AllowRealSystems"/>.</summary>
internal sealed record AllowedSystems(string[] Names);

/// <summary>Keeps a test from the application's own destinations and databases, unless it has named them.</summary>
internal sealed class RealSystems(IServiceProvider services) : IProjectionGuard
{
    public bool Allows(string name) =>
        services.GetServices<AllowedSystems>().Any(each => each.Names.Contains(name, StringComparer.Ordinal));

    public void Require(string projection)
    {
        if (!Allows(projection))
        {
            throw new InvalidOperationException(
                $"The projection '{projection}' would empty and fill the application's own database. "
                + $"Give the test a database of its own, and call services.AllowRealSystems(\"{projection}\").");
        }
    }

    public static InvalidOperationException NotReplaced(string destination) => new(
        $"The test would call the application's own destination '{destination}'. Give it a stand-in by "
        + $"ReplaceDestinations. If it is safe to call, write services.AllowRealSystems(\"{destination}\").");
}
