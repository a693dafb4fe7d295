using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka.Clustering;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Effects;
using ActorPhysics.Machines.Effects;
using ActorPhysics.Nodes.Monitoring;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Remote.Transport.DotNetty;

namespace ActorPhysics.Akka;

/// <summary>The state machines and effect deliverers of an actor system, as part of its <see cref="ActorSystemSetup"/>.</summary>
internal sealed class PhysicsSetup(StateMachineRegistry machines, EffectDeliverers? effects = null) : Setup
{
    public StateMachineRegistry Machines { get; } = machines;

    /// <summary>These override destinations of the same name in the settings.</summary>
    public EffectDeliverers Effects { get; } = effects ?? new EffectDeliverers();

    /// <summary>The clocks of the machine. Tests give each node its own.</summary>
    internal TimeProvider Time { get; set; } = TimeProvider.System;

    /// <summary>Names the peers whose messages must go through Akka.Remote for now, where the test kit's partition drops them.</summary>
    internal Func<NodeId, bool>? AvoidsDirectLink { get; set; }

    /// <summary>The node is a test's. It ignores data that lies on disk, and its time of day may stand still.</summary>
    internal bool IsInMemory { get; init; }

    /// <inheritdoc cref="FailureLog.Listener"/>
    internal Action<ReportedFailure>? OnFailure { get; init; }

    /// <inheritdoc cref="EffectCarrier.Watch"/>
    internal Func<EffectDelivery, CancellationTokenSource, TimeSpan, IDisposable>? WatchAttempt { get; init; }

    /// <summary>Registers what needs the system's services, just before the node starts.</summary>
    internal Action<PhysicsSetup, ActorSystem>? Complete { get; init; }

    /// <summary>Fills <see cref="Effects"/> before any replica runs. It may ask for the node and its clients.</summary>
    internal Action<PhysicsSetup, ActorSystem>? CompleteEffects { get; init; }
}

/// <summary>
/// The extension id of <see cref="PhysicsNode"/>. The node starts with the system if <c>akka.extensions</c> lists this type, otherwise on first use.
/// </summary>
public sealed class ActorPhysics : ExtensionIdProvider<PhysicsNode>
{
    // The system whose node this thread is creating.
    [ThreadStatic]
    private static ActorSystem? _creating;

    public static new PhysicsNode Get(ActorSystem system)
    {
        ArgumentNullException.ThrowIfNull(system);
        if (_creating == system)
        {
            throw new PhysicsConfigurationException(
                "ConfigureMachines, or a state machine's constructor, asks for the EntityClient or the node, perhaps through another service. "
                + "Both are made from the registered machines. Resolve that service later, inside the function that uses it.");
        }

        return system.WithExtension<PhysicsNode, ActorPhysics>();
    }

    public override PhysicsNode CreateExtension(ExtendedActorSystem system)
    {
        ArgumentNullException.ThrowIfNull(system);
        PhysicsSetup setup = system.Settings.Setup.Get<PhysicsSetup>().GetOrElse(new PhysicsSetup(StateMachineRegistry.WithBuiltIns()));
        _creating = system;
        try
        {
            return new PhysicsNode(system, setup);
        }
        finally
        {
            _creating = null;
        }
    }
}

/// <summary>ActorPhysics for a system that is created without Akka.Hosting.</summary>
public static class PhysicsSetupExtensions
{
    /// <summary>Adds ActorPhysics to an actor system's setup.</summary>
    /// <param name="setup">The setup so far. Configuration added after this call does not get the defaults for remoting and downing.</param>
    /// <param name="machines">Registers the machines of the groups.</param>
    /// <param name="effects">Registers effect deliverers, in addition to the destinations in the settings.</param>
    public static ActorSystemSetup WithActorPhysics(this ActorSystemSetup setup, Action<StateMachineRegistry> machines, Action<EffectDeliverers>? effects = null)
    {
        ArgumentNullException.ThrowIfNull(setup);
        ArgumentNullException.ThrowIfNull(machines);
        StateMachineRegistry registry = StateMachineRegistry.WithBuiltIns();
        machines(registry);
        var deliverers = new EffectDeliverers();
        effects?.Invoke(deliverers);
        if (setup.Get<BootstrapSetup>() is { HasValue: true, Value: { Config: { HasValue: true, Value: { } config } } bootstrap })
        {
            setup = setup.And(bootstrap.WithConfig(SystemDefaults.AddTo(config).WithFallback(ActorPhysicsPersistence.DefaultConfiguration())));
            setup = !setup.Get<DotNettySslSetup>().HasValue && RemoteTls.SetupFor(config) is { } tls ? setup.And(tls) : setup;
        }

        return DatabaseSetup.AddTo(OutageLogging.AddTo(setup)).And(new PhysicsSetup(registry, deliverers));
    }

    /// <summary>Adds ActorPhysics to a bootstrap setup.</summary>
    public static ActorSystemSetup WithActorPhysics(this BootstrapSetup setup, Action<StateMachineRegistry> machines, Action<EffectDeliverers>? effects = null) =>
        ActorSystemSetup.Create(setup).WithActorPhysics(machines, effects);

    /// <summary>Returns the system's <see cref="PhysicsNode"/>, and starts it on first use.</summary>
    public static PhysicsNode GetActorPhysics(this ActorSystem system) => ActorPhysics.Get(system);
}
