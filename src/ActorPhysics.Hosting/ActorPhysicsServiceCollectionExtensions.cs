using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Effects;
using ActorPhysics.Hosting;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Protocol.Outbox;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds a standalone ActorPhysics node, which needs no Akka.NET, to a host.</summary>
public static class ActorPhysicsServiceCollectionExtensions
{
    /// <summary>Adds a node configured by the section <c>actorphysics</c> of the host's configuration (see <c>AddHocon</c>).</summary>
    /// <param name="machines">Registers the state machines that groups name; <c>kv</c> and <c>register</c> are there already.</param>
    /// <exception cref="ConfigurationException">The section has mistakes: all of them are listed.</exception>
    public static IServiceCollection AddStandaloneActorPhysics(
        this IServiceCollection services, IConfiguration configuration, Action<StateMachineRegistry>? machines = null) =>
        services.AddStandaloneActorPhysics(NodeOptions.FromConfiguration(configuration), machines);

    /// <summary>Adds a node with these options.</summary>
    public static IServiceCollection AddStandaloneActorPhysics(
        this IServiceCollection services, NodeOptions options, Action<StateMachineRegistry>? machines = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(options);
        StateMachineRegistry registry = StateMachineRegistry.WithBuiltIns();
        machines?.Invoke(registry);
        services.TryAddSingleton(TimeProvider.System);
        services.AddSingleton(options);
        services.AddSingleton(registry);
        services.TryAddSingleton(provider => new EffectDeliverers().AddRegistered(provider));
        services.AddSingleton<NodeHostedService>();
        services.AddSingleton(provider => provider.GetRequiredService<NodeHostedService>().Node);
        services.AddSingleton(provider => provider.GetRequiredService<Node>().Entities);
        services.AddSingleton<IMonitoredNode>(provider => provider.GetRequiredService<NodeHostedService>().Node);
        services.AddSingleton<IHostedService>(provider => provider.GetRequiredService<NodeHostedService>());
        return services;
    }

    /// <summary>Registers the deliverer of one destination's effects (docs/operations/effects.md).</summary>
    /// <param name="destination">The name that state machines pass to <c>Emit</c>.</param>
    public static IServiceCollection AddEffectDeliverer(this IServiceCollection services, string destination, Func<IServiceProvider, IEffectDeliverer> make) =>
        services.AddSingleton(new RegisteredDeliverer(destination, make));

    /// <summary>Registers a function as a deliverer; see <see cref="IEffectDeliverer.DeliverAsync"/>.</summary>
    public static IServiceCollection AddEffectDeliverer(
        this IServiceCollection services, string destination, Func<EffectDelivery, CancellationToken, Task<DeliveryResult>> deliver) =>
        services.AddEffectDeliverer(destination, _ => new DelegateDeliverer(deliver));

    /// <summary>Sets the policy of a destination; see <see cref="EffectDeliverers.SetPolicy"/>. A wrong value stops the host's start.</summary>
    public static IServiceCollection AddDestinationPolicy(this IServiceCollection services, string destination, DestinationPolicy policy) =>
        services.AddSingleton(new RegisteredPolicy(destination, policy));

    /// <summary>Adds the deliverers and policies among the services, except for the destinations that have one already.</summary>
    [Experimental("APINTERNAL")]
    public static EffectDeliverers AddRegistered(this EffectDeliverers deliverers, IServiceProvider services)
    {
        string[] withDeliverer = [.. deliverers.Names];
        foreach (RegisteredDeliverer added in services.GetServices<RegisteredDeliverer>().Where(each => !withDeliverer.Contains(each.Destination)))
        {
            deliverers.Add(added.Destination, added.Make(services));
        }

        string[] withPolicy = [.. deliverers.Policies.Keys];
        foreach (RegisteredPolicy added in services.GetServices<RegisteredPolicy>().Where(each => !withPolicy.Contains(each.Destination)))
        {
            deliverers.SetPolicy(added.Destination, added.Policy);
        }

        return deliverers;
    }

    private sealed record RegisteredPolicy(string Destination, DestinationPolicy Policy);

    private sealed record RegisteredDeliverer(string Destination, Func<IServiceProvider, IEffectDeliverer> Make);
}
