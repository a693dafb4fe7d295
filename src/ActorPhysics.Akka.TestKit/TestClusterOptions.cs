using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Effects;
using Akka.Configuration;

namespace ActorPhysics.Akka.Testing;

/// <summary>Describes a <see cref="TestCluster"/>. The callbacks receive the node's id, and run each time that node starts.</summary>
public sealed record TestClusterOptions
{
    /// <summary>How many nodes start with the cluster. Their ids count from 1.</summary>
    public int Nodes { get; init; } = 3;

    /// <summary>The name of the actor systems, and the cluster id.</summary>
    public string Name { get; init; } = "specs";

    /// <summary>Where the nodes keep their logs: in SQLite by default. A service from the template uses the write-ahead log.</summary>
    public PhysicsJournalKind Journal { get; init; } = PhysicsJournalKind.Sql;

    /// <summary>Whether the nodes replicate over their client ports, as a service from the template does, or over Akka.Remote alone.</summary>
    public bool DirectLink { get; init; }

    /// <summary>HOCON for all nodes. It overrides the kit's defaults, which include a key-value group <c>main</c> on the initial nodes.</summary>
    public Config Config { get; init; } = Config.Empty;

    /// <summary>HOCON for one node. It overrides <see cref="Config"/>.</summary>
    public Func<int, Config>? NodeConfig { get; init; }

    /// <summary>Registers a node's state machines.</summary>
    public Action<int, StateMachineRegistry>? Machines { get; init; }

    /// <summary>Registers a node's effect deliverers.</summary>
    public Action<int, EffectDeliverers>? Effects { get; init; }

    /// <summary>How long the kit waits for a start or an election before it throws a <see cref="TimeoutException"/>. May be infinite.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>The clocks of each node's machine, to test what happens when one is wrong.</summary>
    public Func<int, TimeProvider> Clocks { get; init; } = _ => TimeProvider.System;
}
