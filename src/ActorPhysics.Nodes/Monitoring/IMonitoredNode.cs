using System.Runtime.CompilerServices;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Monitoring;

/// <summary>A node of either host, as the probes and the dashboard see it. Only the hosts implement it.</summary>
public interface IMonitoredNode
{
    internal NodeOptions Options { get; }

    /// <summary>A client with a node's rights, which the node closes. The caller checks roles.</summary>
    internal ActorPhysicsClient Client { get; }

    /// <summary>Why the node's storage has stopped until a restart; null while it has not.</summary>
    internal string? StorageFailure => null;

    Task<NodeStatus> GetStatusAsync();

    /// <summary>Why a replica needs a restart of the process; null if none does. The node's loop answers.</summary>
    internal Task<string?> GetRestartReasonAsync() => Task.FromResult<string?>(null);

    /// <summary>The node is ready unless this is unhealthy.</summary>
    internal async Task<Health> GetHealthAsync(CancellationToken cancellation) => Health.OfNode(await GetStatusAsync().WaitAsync(cancellation).ConfigureAwait(false));

    /// <summary>Asks a node of the cluster, or this one, with a node's rights. The caller checks roles.</summary>
    internal Task<PeerAnswer> AskAsync(NodeId node, GroupId group, RequestKind kind, ReadOnlyMemory<byte> operation, TimeSpan patience);
}

internal static class MonitoredNodes
{
    /// <summary>The nodes that Akka.Hosting has started, by the <c>IHostApplicationLifetime</c> of their application. Its builder cannot register services.</summary>
    public static ConditionalWeakTable<object, IMonitoredNode> ByApplication { get; } = [];
}
