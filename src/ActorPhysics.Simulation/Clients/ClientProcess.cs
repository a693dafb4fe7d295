using System.Runtime.ExceptionServices;
using ActorPhysics.Client;
using ActorPhysics.Client.Connections;
using ActorPhysics.Client.Requests;
using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Time;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.World;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Clients;

/// <summary>The process of one client: the shipped <see cref="ActorPhysicsClient"/>, with its timers, scheduling and randomness taken from the simulation.</summary>
internal sealed class ClientProcess : SimulatedRuntime
{
    /// <param name="name">For traces.</param>
    /// <param name="wallOffset">By how much its wall clock is ahead.</param>
    public ClientProcess(string name, ClientNetwork network, ClientPlan plan, SeededRandom random, TimeSpan wallOffset = default, Func<ClientOptions, ClientOptions>? adjust = null)
        : base(random)
    {
        Network = network;
        var options = new ClientOptions
        {
            Name = name,
            Nodes = [.. network.Cluster.Nodes.Take(network.Cluster.Plan.Group.Nodes).Select(node => NodeAddress.Parse(SimulatedSettings.AddressOf(node.Node).ToString()))],
            ConfigGroup = network.ConfigGroup,
            RequestTimeout = plan.OperationDeadline,
            AttemptTimeout = plan.AttemptTimeout,
            LongestBackoff = TimeSpan.FromMilliseconds(100),
            InlineContinuations = true,
            RandomSeed = random.Below(int.MaxValue),
            Clock = new SimulatedTime(network.Events, new SimulatedClock(network.Events, TimeSpan.Zero, 0) { WallOffset = wallOffset }, After),
            Runtime = this,
            Dialer = (_, link) => network.IsReliable && !network.Cluster[SimulatedSettings.NodeAt(link.Address.Host)].IsRunning
                ? Task.FromException<NodeConnection>(new DialException($"{link.Address}: the connection was refused."))
                : Task.FromResult(link.Attach(new SimulatedConnection(this, link, plan.MisdirectedPercent, random))),
        };
        Client = new ActorPhysicsClient(new ClientCore(adjust?.Invoke(options) ?? options));
    }

    public ActorPhysicsClient Client { get; }
    public ClientNetwork Network { get; }

    /// <summary>A dead process sends nothing and hears nothing, and its timers never fire.</summary>
    public bool IsDead { get; set; }

    /// <summary>Sees each transmission of a request that the client's caller made.</summary>
    public Action<PendingRequest>? Sending { get; init; }

    /// <summary>Sees each reply to such a transmission.</summary>
    public Action<RequestKind, ResponseOutcome>? Receiving { get; init; }

    /// <summary>Signs for a Byzantine group, in place of the credentials' key.</summary>
    public Func<LogTime, byte[], SignedRequest>? Signer { get; init; }

    /// <summary>Lets a task run in the background. If it throws, so does the run.</summary>
    public void Watch(Task task) => _ = task.ContinueWith(
        failed => Post(() => ExceptionDispatchInfo.Throw(failed.Exception!.GetBaseException())),
        CancellationToken.None, TaskContinuationOptions.OnlyOnFaulted | TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);

    public override void Post(Action work) => After(TimeSpan.Zero, work);

    public override SignedRequest Sign(GroupCredentials credentials, LogTime now, byte[] batch) => Signer!(now, batch);

    private void After(TimeSpan delay, Action work)
    {
        Network.Events.RequireOwnThread();
        Network.Events.Plan(Network.Events.Now + delay, () =>
        {
            if (!IsDead)
            {
                work();
            }
        });
    }
}
