using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Leases;
using ActorPhysics.Akka.Plugins;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Hosting.Coordination;
using static ActorPhysics.Nodes.Configuration.Hocon.HoconTree;

namespace ActorPhysics.Akka;

/// <summary>The settings of <see cref="PhysicsLease"/>, and the value for a <c>LeaseImplementation</c> of Akka.Cluster.Hosting. One that is not set leaves the HOCON setting in force.</summary>
public sealed class ActorPhysicsLeaseOptions : LeaseOptionBase
{
    private bool _isApplied;

    /// <summary>The client addresses (<c>host:port</c>) of a cluster of either host. Empty to use the node of this actor system.</summary>
    public IList<string> ContactPoints { get; set; } = [];

    /// <summary>The <c>kv</c> group of that cluster that keeps the leases. <c>leases</c> by default.</summary>
    public string? Group { get; set; }

    /// <summary>All that Akka reads of a <c>LeaseImplementation</c>. It never applies one.</summary>
    /// <exception cref="PhysicsConfigurationException">These options were not applied, so the path would not lead to them.</exception>
    public override string ConfigPath => _isApplied ? PhysicsLease.ConfigPath : throw new PhysicsConfigurationException(
        $"A LeaseImplementation configures no lease. First pass the same {nameof(ActorPhysicsLeaseOptions)} to WithActorPhysicsLeases, or call their Apply to protect only what names them");

    public override Type Class => typeof(PhysicsLease);

    /// <summary>Configures the lease and its health check, but lets nothing use it. Wrong settings fail the start of the host.</summary>
    public override void Apply(AkkaConfigurationBuilder builder, Setup? setup = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        _isApplied = true;
        ConnectionHealthCheck.AddTo(builder).StartActors((system, _) => PhysicsLease.Prepare(system));
        builder.AddHocon(PhysicsSettings.Reference.GetConfig(ConfigPath).MoveTo(ConfigPath), HoconAddMode.Append);
        if (ContactPoints.Count > 0)
        {
            builder.AddHocon($"{ConfigPath}.contact-points = [{string.Join(", ", ContactPoints.Select(Quote))}]", HoconAddMode.Prepend);
        }

        if (Group is not null)
        {
            builder.AddHocon($"{ConfigPath}.group = {Quote(Group)}", HoconAddMode.Prepend);
        }
    }
}

/// <summary>Leases for Akka.Hosting, also in a system without a node.</summary>
public static class LeaseHostingExtensions
{
    /// <summary>Protects cluster singletons and shards with a <see cref="PhysicsLease"/>, unless their <c>use-lease</c> names another. The group must exist.</summary>
    public static AkkaConfigurationBuilder WithActorPhysicsLeases(this AkkaConfigurationBuilder builder, ActorPhysicsLeaseOptions options)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(options);
        options.Apply(builder);
        Config config = builder.Configuration.Value;
        return builder.AddHocon(TypedOptions.WithLeases(config, config.GetString($"{PhysicsLease.ConfigPath}.group")), HoconAddMode.Prepend);
    }
}
