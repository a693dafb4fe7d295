using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka.Clustering;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Machines;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Entities;
using ActorPhysics.Hosting.Monitoring;
using Akka.Actor;
using Akka.Configuration;
using Akka.DependencyInjection;
using Akka.Hosting;
using Akka.Persistence.Sql.Config;
using Akka.Remote.Transport.DotNetty;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorPhysics.Akka;

/// <summary>ActorPhysics for Akka.Hosting.</summary>
public static class ActorPhysicsHostingExtensions
{
    private static readonly TimeSpan StartGrace = TimeSpan.FromSeconds(10);
    private static readonly string[] PlacingKeys = ["cluster.nodes", "node.id", "journal.connection-string", "wal.dir", "archive.address"];

    /// <summary>
    /// Starts a node with the actor system, puts the actors of its machines into the registry, and adds the health checks <c>actorphysics.live</c> and
    /// <c>actorphysics.ready</c>. Call it once, after any calls that configure remoting or clustering.
    /// </summary>
    /// <exception cref="PhysicsConfigurationException">The options contradict each other. Other mistakes fail the start of the host.</exception>
    public static AkkaConfigurationBuilder WithActorPhysics(this AkkaConfigurationBuilder builder, Action<ActorPhysicsOptions>? configure = null)
    {
        var options = new ActorPhysicsOptions();
        configure?.Invoke(options);
        return builder.WithActorPhysics(options);
    }

    /// <inheritdoc cref="WithActorPhysics(AkkaConfigurationBuilder, Action{ActorPhysicsOptions})"/>
    public static AkkaConfigurationBuilder WithActorPhysics(this AkkaConfigurationBuilder builder, ActorPhysicsOptions options)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(options);
        OptionsOverride.ApplyTo(builder, options);
        HostedNode? replaced = builder.Setups.OfType<HostedNode>().FirstOrDefault(node => node.IsDefault);
        if (replaced is null && builder.Setups.OfType<PhysicsSetup>().Any())
        {
            throw new PhysicsConfigurationException(
                "WithActorPhysics was called twice, or after WithActorPhysicsPersistence had configured a node from its option Node or from HOCON: an actor system has one node");
        }

        Config application = builder.Configuration.GetOrElse(Config.Empty);
        options.NeedsConfigGroup |= options.EntityActors.Count > 0 && (application.IsEmpty || !application.HasPath("actorphysics.groups"));
        Config config = SystemDefaults.AddTo(TypedOptions.Over(options, replaced is null ? application : SystemDefaults.ResetRoles(application)));
        HostedNode hosted = replaced ?? new HostedNode { Options = options };
        (hosted.Options, hosted.IsDefault, hosted.FormsCluster) = (options, false, application.IsEmpty || !application.HasPath("akka.actor.provider"));
        hosted.IsPlacedByHocon = !application.IsEmpty && PlacingKeys.Any(key => application.HasPath($"actorphysics.{key}"));
        builder.Setups.RemoveWhere(setup => setup is PhysicsSetup or DatabaseSetup);
        builder.AddHocon(config, HoconAddMode.Prepend);
        builder.AddSetup(builder.Setups.OfType<MultiDataOptionsSetup>().FirstOrDefault() ?? new MultiDataOptionsSetup());
        builder.AddSetup(new DatabaseSetup(config));
        if (!builder.Setups.OfType<DotNettySslSetup>().Any() && RemoteTls.SetupFor(config) is { } tls)
        {
            builder.AddSetup(tls);
        }

        // The node checks this too, but by then the port is open.
        if (config.GetString("akka.actor.provider") is "cluster" or "remote" && config.HasPath("akka.remote.dot-netty.tcp.hostname"))
        {
            SystemChecks.CheckTransport(config, builder.Setups.OfType<DotNettySslSetup>().FirstOrDefault());
        }

        builder.AddSetup(new PhysicsSetup(StateMachineRegistry.WithBuiltIns())
        {
            Complete = (setup, system) => options.MachineRegistrations.ForEach(register => register(setup.Machines, ServicesOf(system))),
            CompleteEffects = (setup, system) =>
            {
                options.EffectRegistrations.ForEach(register => register(setup.Effects, ServicesOf(system)));
                setup.Effects.AddRegistered(ServicesOf(system));
            },
        });
        if (replaced is not null)
        {
            return builder;
        }

        builder.AddSetup(hosted).WithExtension<SystemMark>();
        OutageLogging.AddTo(builder);
        builder.WithHealthCheck("actorphysics.live", (system, _, cancellation) => NodeHealthChecks.LiveAsync(system.GetActorPhysics(), cancellation), tags: ["live"]);
        builder.WithHealthCheck("actorphysics.ready", (system, _, cancellation) => NodeHealthChecks.ReadyAsync(system.GetActorPhysics(), cancellation), tags: ["ready"]);
        return builder.StartActors((system, registry) =>
            StartOrRefuseAsync(system, registry, hosted, hosted.FormsCluster && builder.ActorRefProvider.IsEmpty));
    }

    /// <summary>
    /// Lets dependency injection supply the node's <see cref="EntityClient"/>. Akka.Hosting's own callback runs too
    /// late to add a service.
    /// </summary>
    public static IServiceCollection AddEntityClient(this IServiceCollection services) =>
        services
            .AddSingleton(provider => provider.GetRequiredService<ActorSystem>().GetActorPhysics().Entities)
            .AddSingleton<EarlyDrain>()
            .AddHostedService(provider => provider.GetRequiredService<EarlyDrain>());

    private static async Task StartOrRefuseAsync(ActorSystem system, IActorRegistry registry, HostedNode hosted, bool formsCluster)
    {
        try
        {
            await StartAsync(system, registry, hosted.Options, formsCluster).ConfigureAwait(false);
        }
        catch (Exception fault) when (hosted.Refused is { } refused && StartRefusals.Is(fault))
        {
            // The host's start is abandoned here. A return would start the web server, and an exception would be printed three times.
            refused.SetResult(fault);
            await Task.Delay(Timeout.Infinite, CancellationToken.None).ConfigureAwait(false);
        }
    }

    private static async Task StartAsync(ActorSystem system, IActorRegistry registry, ActorPhysicsOptions options, bool formsCluster)
    {
        PhysicsNode node = system.GetActorPhysics();
        if (formsCluster && system.Settings.HasCluster && system.Settings.Config.GetStringList("akka.cluster.seed-nodes").Count == 0)
        {
            node.JoinCluster();
        }

        IHostApplicationLifetime? application = ServicesOf(system).GetService<IHostApplicationLifetime>();
        if (application is not null)
        {
            MonitoredNodes.ByApplication.AddOrUpdate(application, node);
            NodeExit.Of(system).ReportTo(application, ServicesOf(system));
            EarlyDrain.Ensure(application, ServicesOf(system), node);
        }

        // A stop waits for a short start, but not for a long recovery. The actors are registered all the same: later start-up steps may ask for them.
        await node.Started.WaitAsync(application?.ApplicationStopping ?? default).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await node.Started.WaitAsync(StartGrace, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (node.Started.IsCompleted)
        {
            await node.Started.ConfigureAwait(false);
        }

        options.EntityActors.ForEach(register => register(system, registry));
        foreach (MachineRegistration machine in options.MachineClasses.Values)
        {
            await machine.RegisterActorAsync(system, registry, ServicesOf(system)).ConfigureAwait(false);
        }
    }

    internal static IServiceProvider ServicesOf(ActorSystem system) => DependencyResolver.For(system).Resolver.GetService<IServiceProvider>();
}
