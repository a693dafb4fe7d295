using ActorPhysics.Akka.Plugins;
using Akka.Configuration;
using Akka.Persistence.Hosting;

namespace ActorPhysics.Akka;

/// <summary>A snapshot store for Akka.Hosting's <c>WithSnapshot</c> and for Cluster Sharding's options. It uses the cluster and space of the journal with the same identifier.</summary>
public sealed class ActorPhysicsSnapshotOptions(bool isDefaultPlugin = true, string identifier = PluginHocon.DefaultIdentifier) : SnapshotOptions(isDefaultPlugin)
{
    public override string Identifier { get; set; } = identifier;

    protected override Config InternalDefaultConfig => $"journal-plugin = \"akka.persistence.journal.{Identifier}\"\n{PluginHocon.ReadByAkka(ActorPhysicsPersistence.SnapshotStoreId)}";
}
