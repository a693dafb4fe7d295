using Akka.Actor;
using Akka.Actor.Setup;
using Akka.DependencyInjection;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Akka.Configuration;

/// <summary>What the calls on an Akka.Hosting builder have said about its node, so that they work in any order.</summary>
internal sealed class HostedNode : Setup
{
    public required ActorPhysicsOptions Options { get; set; }

    /// <summary>The application configures no clustering, so the node joins the others by itself.</summary>
    public bool FormsCluster { get; set; }

    /// <summary>The application's own HOCON says where the node or its data is.</summary>
    public bool IsPlacedByHocon { get; set; }

    /// <summary>The node exists only because the persistence plugins need one. A later <c>WithActorPhysics</c> replaces it.</summary>
    public bool IsDefault { get; set; }

    /// <summary>The persistence plugins use the node, which therefore needs a config group.</summary>
    public bool KeepsJournal { get; set; }

    /// <summary>The actor system exists, and has its port. An application may ask for it before the host starts.</summary>
    public bool HasSystem { get; set; }

    /// <summary>Gets the refusal of the start, which is then neither logged nor thrown. Null unless the program reports that itself.</summary>
    public TaskCompletionSource<Exception>? Refused { get; set; }

    public static HostedNode? Of(ActorSystem system) => system.Settings.Setup.Get<HostedNode>() is { HasValue: true } found ? found.Value : null;

    /// <inheritdoc cref="StrayOptions.Check" path="/exception"/>
    public static void CheckStrayOptions(ActorSystem system)
    {
        if (Of(system) is { } node && FindServices(system)?.GetService<IConfiguration>() is { } configuration)
        {
            new StrayOptions(configuration, node.Options).Check(checksSections: !node.IsPlacedByHocon);
        }
    }

    /// <summary>Null for a system without dependency injection.</summary>
    public static IServiceProvider? FindServices(ActorSystem system) =>
        system.Settings.Setup.Get<DependencyResolverSetup>().HasValue
            ? ActorPhysicsHostingExtensions.ServicesOf(system)
            : null;
}
