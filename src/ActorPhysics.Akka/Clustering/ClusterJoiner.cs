using ActorPhysics.Akka.Configuration;
using ActorPhysics.Core.Coordinates;
using Akka.Actor;
using Akka.Cluster;

namespace ActorPhysics.Akka.Clustering;

/// <summary>Joins the Akka cluster with the known nodes as seed nodes, for an application that forms no cluster of its own. Consensus does not depend on it.</summary>
internal sealed class ClusterJoiner(PhysicsSettings settings) : UntypedActor, IWithTimers
{
    // A sole founder that restarts must hear of the running nodes before it forms a cluster of its own.
    private static readonly TimeSpan DiscoveryWait = TimeSpan.FromSeconds(15);

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly SortedDictionary<NodeId, string> _nodes = new(settings.Nodes.ToDictionary(node => node.Node, node => node.Address));

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        IActorRef self = Self;
        _cluster.RegisterOnMemberUp(() => self.Tell(PoisonPill.Instance));
        Context.System.EventStream.Subscribe(Self, typeof(NodeDiscovered));
        Timers.StartSingleTimer(nameof(Join), nameof(Join), settings.Options.Cluster.Discovery is null ? TimeSpan.Zero : DiscoveryWait);
    }

    protected override void OnReceive(object message)
    {
        if (message is NodeDiscovered { Node: var node } && _nodes.GetValueOrDefault(node.Node) != node.Address)
        {
            _nodes[node.Node] = node.Address;
            Timers.Cancel(nameof(Join));
            Join();
        }
        else if (message is nameof(Join))
        {
            Join();
        }
    }

    // The first seed node forms a new cluster if no other answers. Only the lowest founder may be first, once it knows where to ask most founders.
    private void Join()
    {
        NodeId[] founders = [.. settings.Groups.SelectMany(group => group.Members).Distinct().Order()];
        bool mayForm = founders.FirstOrDefault() == settings.Node && 2 * founders.Count(_nodes.ContainsKey) > founders.Length;
        Address self = _cluster.SelfAddress;
        IEnumerable<Address> others = _nodes.Where(node => node.Key != settings.Node).Select(node => Address.Parse($"{self.Protocol}://{self.System}@{node.Value}"));
        _cluster.JoinSeedNodes(mayForm ? others.Prepend(self) : others);
    }
}
