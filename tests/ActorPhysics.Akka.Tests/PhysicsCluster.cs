using ActorPhysics.Akka.Testing;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Configuration;
using CounterRef = ActorPhysics.Akka.Groups.MachineRef<ActorPhysics.Akka.Tests.Add, ActorPhysics.Akka.Tests.Total, ActorPhysics.Akka.Tests.AskTotal, ActorPhysics.Akka.Tests.Total>;

namespace ActorPhysics.Akka.Tests;

/// <summary>The test kit's cluster with the machines of these specs, on the plain transport. The group <c>counter</c> has a replica on every node.</summary>
internal sealed class PhysicsCluster(TestClusterOptions options) : TestCluster(options)
{
    public static readonly GroupId Group = new(1);

    /// <summary>Whether a node's machine throws at a number.</summary>
    public Func<int, long, bool> IsPoison { get; set; } = static (_, _) => false;

    /// <summary>HOCON laid over the settings of the systems that start from now on.</summary>
    public string Edit { get; set; } = "";

    /// <param name="settings">HOCON that overrides the defaults.</param>
    /// <param name="clients">How many of the nodes, the last ones, take no replicas of spaces.</param>
    public static async Task<PhysicsCluster> StartAsync(int nodes, string settings = "", int clients = 0)
    {
        QuickLevelGuardAttribute.RefusePrivateCluster();
        PhysicsCluster cluster = null!;
        cluster = new PhysicsCluster(new TestClusterOptions
        {
            Nodes = nodes,
            Config = ConfigurationFactory.ParseString(settings).WithFallback($$"""
                actorphysics.groups = [ { id = 1, name = counter, machine = counter, members = [ {{string.Join(", ", Enumerable.Range(1, nodes))}} ] } ]
                actorphysics.node.loops = {{TestLoops.Count}}
                akka.remote.dot-netty.tcp.applied-adapters = []
                """),
            NodeConfig = node => (node > nodes - clients && node <= nodes ? "actorphysics.node.takes-replicas = off\n" : "") + cluster.Edit,
            Machines = (node, machines) => machines.Add("counter", () => new Counter(amount => cluster.IsPoison(node, amount))).Add("payouts", () => new Payouts())
                .Add("forgetful", () => new ForgetfulCounter<AskTotal>()).Add("lossy", () => new ForgetfulCounter<IComparable>()),
        });
        await cluster.StartInitialNodesAsync();
        return cluster;
    }

    public static Task<CounterRef> CounterAsync(ActorSystem system) => ActorPhysics.Get(system).MachineAsync<Add, Total, AskTotal, Total>("counter");

    public Task<int> LeaderAsync() => LeaderAsync(Group);

    /// <summary>Starts a duplicate of a node and waits until its replica has fenced the older one.</summary>
    public async Task<ActorSystem> StartTwinAsync(int node)
    {
        ActorSystem twin = await StartDuplicateAsync(node);
        await Eventually.HoldsAsync(async () => (await ActorPhysics.Get(twin).ReplicaAsync(Group)).Incarnation != 0);
        return twin;
    }
}
