using System.Globalization;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Wire.Requests;
using Akka.Actor;
using Akka.Discovery;
using Akka.Event;

namespace ActorPhysics.Akka.Clustering;

/// <summary>Published on the event stream for every announcement of another node.</summary>
internal sealed record NodeDiscovered(ClusterNodeStatus Node) : INoSerializationVerificationNeeded;

/// <summary>
/// Announces this node to the systems that Akka.Discovery lists, and hears their announcements. Only addresses are learnt this way. Ids and founders come
/// from the settings, so a partial or stale lookup can delay a founding but cannot cause a second one.
/// </summary>
internal sealed class NodeDiscovery(NodeOptions options, ServiceDiscovery discovery) : UntypedActor, IWithTimers
{
    private const string ActorName = "actorphysics-discovery";
    private const string Hello = "hello";
    private const string Reply = "reply";

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LookupTimeout = TimeSpan.FromSeconds(10);

    private readonly Address _self = ((ExtendedActorSystem)Context.System).Provider.DefaultAddress;
    private readonly Lookup _lookup = new(options.Cluster.Discovery!, options.Cluster.DiscoveryPortName);
    private string? _lastWarning;

    public ITimerScheduler Timers { get; set; } = null!;

    /// <exception cref="Configuration.PhysicsConfigurationException">The system has no usable discovery method.</exception>
    public static void StartIfConfigured(ActorSystem system, NodeOptions options)
    {
        try
        {
            if (options.Cluster.Discovery is not null)
            {
#pragma warning disable AK1008 // A static method, called outside any actor.
                system.ActorOf(Props.Create<NodeDiscovery>(options, Discovery.Get(system).Default).WithDeploy(Deploy.Local), ActorName);
#pragma warning restore AK1008
            }
        }
        catch (ArgumentException wrong)
        {
            throw new Configuration.PhysicsConfigurationException($"actorphysics.cluster.discovery needs akka.discovery.method: {wrong.Message}");
        }
    }

    protected override void PreStart() => Self.Tell(_lookup);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Lookup lookup:
                _ = Task.Run(() => discovery.Lookup(lookup, LookupTimeout)).PipeTo(Self);
                break;
            case ServiceDiscovery.Resolved resolved:
                Timers.StartSingleTimer(ActorName, _lookup, Interval);
                foreach (Address peer in resolved.Addresses.Select(AddressOf).Where(peer => peer != _self))
                {
                    Context.ActorSelection(new RootActorPath(peer) / "user" / ActorName).Tell(Announcement(Hello), Self);
                }

                break;
            case Status.Failure failure:
                Timers.StartSingleTimer(ActorName, _lookup, Interval);
                Warn($"The lookup of '{_lookup.ServiceName}' failed: {failure.Cause.Message}");
                break;
            case string text when text.Split('\n') is [string kind, string cluster, string id, string name, ..] && ulong.TryParse(id, CultureInfo.InvariantCulture, out ulong node):
                Hear(kind, cluster, new ClusterNodeStatus(new NodeId(node), name, $"{Sender.Path.Address.Host}:{Sender.Path.Address.Port}"));
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    // Akka.Remote answers only to the exact host that a system is configured with. Peers are taken to use IP addresses if this node does.
    private Address AddressOf(ServiceDiscovery.ResolvedTarget target) => _self
        .WithHost(Uri.CheckHostName(_self.Host) != UriHostNameType.Dns && target.Address is { } ip ? new UriBuilder { Host = ip.ToString() }.Host : target.Host)
        .WithPort(target.Port ?? _self.Port);

    private string Announcement(string kind) => $"{kind}\n{options.Cluster.Id}\n{options.Node.Id.Value}\n{options.OwnNode.Name}";

    private void Hear(string kind, string cluster, ClusterNodeStatus node)
    {
        if (cluster != options.Cluster.Id || node.Node == options.Node.Id)
        {
            Warn($"The system at {node.Address} is ignored: it is node {node.Node.Value} of cluster '{cluster}', and this is node {options.Node.Id.Value} of '{options.Cluster.Id}'");
            return;
        }

        Context.System.EventStream.Publish(new NodeDiscovered(node));
        if (kind == Hello)
        {
            Sender.Tell(Announcement(Reply));
        }
    }

    private void Warn(string warning)
    {
        if (warning != _lastWarning)
        {
            _lastWarning = warning;
            Context.GetLogger().Warning("{0}", warning);
        }
    }
}
