using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka.Clustering;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Effects;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Remote.Transport.DotNetty;

namespace ActorPhysics.Akka;

/// <summary>The state machines of a system's groups and who carries out their effects; part of the <see cref="ActorSystemSetup"/> that the system is created with.</summary>
public sealed class PhysicsSetup(StateMachineRegistry machines, EffectDeliverers? effects = null) : Setup
{
    public StateMachineRegistry Machines { get; } = machines;

    /// <summary>They go before those that the settings name.</summary>
    public EffectDeliverers Effects { get; } = effects ?? new EffectDeliverers();

    /// <summary>Registers what needs the system's services, just before the node starts.</summary>
    internal Action<PhysicsSetup, ActorSystem>? Complete { get; init; }
}

/// <summary>Finds the <see cref="PhysicsNode"/> of an actor system. Named in <c>akka.extensions</c> it begins with the system, else when it is first asked for.</summary>
public sealed class ActorPhysics : ExtensionIdProvider<PhysicsNode>
{
    public static new PhysicsNode Get(ActorSystem system)
    {
        ArgumentNullException.ThrowIfNull(system);
        return system.WithExtension<PhysicsNode, ActorPhysics>();
    }

    public override PhysicsNode CreateExtension(ExtendedActorSystem system)
    {
        ArgumentNullException.ThrowIfNull(system);
        return new PhysicsNode(system, system.Settings.Setup.Get<PhysicsSetup>().GetOrElse(new PhysicsSetup(StateMachineRegistry.WithBuiltIns())));
    }
}

/// <summary>ActorPhysics for a system that is created without Akka.Hosting.</summary>
public static class PhysicsSetupExtensions
{
    /// <summary>Adds the state machines of ActorPhysics to what a system is created with.</summary>
    /// <param name="setup">What it is created with so far. A configuration that is added after this call does not get our defaults for remoting and downing.</param>
    /// <param name="machines">Registers the machines of the groups.</param>
    /// <param name="effects">Registers who carries out the effects that the machines emit, by destination; null: only those whom the settings name.</param>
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
            setup = setup.And(bootstrap.WithConfig(SystemDefaults.AddTo(config)));
            setup = !setup.Get<DotNettySslSetup>().HasValue && RemoteTls.SetupFor(config) is { } tls ? setup.And(tls) : setup;
        }

        return DatabaseSetup.AddTo(setup).And(new PhysicsSetup(registry, deliverers));
    }

    /// <summary>As the other one, for a setup that holds nothing but a configuration.</summary>
    public static ActorSystemSetup WithActorPhysics(this BootstrapSetup setup, Action<StateMachineRegistry> machines, Action<EffectDeliverers>? effects = null) =>
        ActorSystemSetup.Create(setup).WithActorPhysics(machines, effects);

    /// <summary>The system's <see cref="PhysicsNode"/>; it begins when it is first asked for.</summary>
    public static PhysicsNode GetActorPhysics(this ActorSystem system) => ActorPhysics.Get(system);
}
