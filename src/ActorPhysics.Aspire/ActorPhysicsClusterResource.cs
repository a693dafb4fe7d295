using ActorPhysics.Aspire;

namespace Aspire.Hosting.ApplicationModel;

/// <summary>A service that runs as several nodes. It is healthy while most of them are ready.</summary>
public sealed class ActorPhysicsClusterResource : Resource, IResourceWithConnectionString
{
    internal ActorPhysicsClusterResource(string name, ClusterLayout layout, IReadOnlyList<ProjectResource> nodes)
        : base(name)
    {
        Layout = layout;
        Nodes = nodes;
        string addresses = string.Join(',', layout.NodeIds.Select(layout.ClientPortOf).Select(ClusterLayout.AddressOf));
        ConnectionStringExpression = ReferenceExpression.Create($"{addresses}");
    }

    /// <summary>Node 1 first. Each has the endpoints <c>http</c>, <c>client</c>, <c>dashboard</c> and <c>remote</c>.</summary>
    public IReadOnlyList<ProjectResource> Nodes { get; }

    /// <summary>The nodes' client addresses with commas, as <c>AddRemoteEntityClient</c> and <c>actorphysics --nodes</c> take them.</summary>
    public ReferenceExpression ConnectionStringExpression { get; }

    internal ClusterLayout Layout { get; }
}
