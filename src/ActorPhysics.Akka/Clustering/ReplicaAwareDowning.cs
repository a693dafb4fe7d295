using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.SBR;

namespace ActorPhysics.Akka.Clustering;

/// <summary>Provides the <see cref="ResolverActor"/>. It takes its times from the settings of Akka's own resolver.</summary>
internal sealed class ReplicaAwareDowning(ActorSystem system, Cluster cluster) : IDowningProvider
{
    /// <summary>The role of members that may hold replicas.</summary>
    public const string ReplicaRole = "actorphysics-replicas";

    /// <summary>The role of members that run this provider.</summary>
    public const string ProviderRole = "actorphysics-downing";

    public const string RoleKey = "akka.cluster.split-brain-resolver.keep-majority.role";

    public TimeSpan DownRemovalMargin => new SplitBrainResolverProvider(system, cluster).DownRemovalMargin;

    public Props DowningActorProps => Props.Create<ResolverActor>(cluster, new SplitBrainResolverSettings(system.Settings.Config).DowningStableAfter);
}
