using System.Runtime.CompilerServices;
using ActorPhysics.Client;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Spaces;
using ActorPhysics.Simulation.Spaces.Control;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Tests.Spaces;

/// <summary>A calm simulated cluster with a config group, in which only the test makes things happen. The monitors watch as in any run.</summary>
internal sealed class StagedWorld(SpaceRun run)
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);

    public SpaceRun Run => run;

    public ConfigState State => ((ConfigDriver)run.Driver).State;

    /// <summary>The committed members of the config group.</summary>
    public GroupConfiguration Configuration => run.Find(SpaceRun.ConfigGroup)!.Observatory.Book.NewestOnTrunk.Configuration;

    /// <summary>The node that leads the config group.</summary>
    public SimulatedNode Leader => run.LeaderOf(SpaceRun.ConfigGroup)!.Node;

    /// <summary>Plays the plot once all nodes but the spares are registered.</summary>
    public static void Play(
        GroupShape nodes, int voters, Action<StagedWorld> plot, bool hasReliableClients = true, bool quiesces = false, bool hasStreams = false)
    {
        var policy = new ConfigPolicy { AbsentAfter = 2 * RequestTimeout };
        var control = new ControlPlan(voters, TimeSpan.FromMilliseconds(500), IsOfPolicy: false, policy, CourierBytesPerSecond: 1 << 20, Changes: []);
        SimulationPlan calm = Calm.Plan(seed: 1, nodes);
        calm = quiesces ? calm with { Options = calm.Options with { QuiesceAfter = calm.Options.HeartbeatInterval * 3 } } : calm;
        var plan = new SpacePlan(calm, ShardingKind.Hash, Shards: 1, Replicas: 3, Changes: [], PieceBytes: 1024, control);
        plan = plan with { HasReliableClients = hasReliableClients, HasSecondStreamSpace = hasStreams, AutoGrow = false, JudgesFitness = true };
        var world = new StagedWorld(new SpaceRun(plan, trace: null));
        using SimulatedCluster cluster = world.Run.Cluster;
        cluster.Events.RunIsolated(() =>
        {
            world.Run.InService.ToList().ForEach(node => node.Start(ProcessVersion.Same));
            world.Until(() => world.State.Nodes.Count == nodes.Nodes);
            world.Pass(TimeSpan.FromSeconds(1));
            plot(world);
        });
    }

    /// <param name="configured">The only node that the client is told of.</param>
    public ActorPhysicsClient Connect(SimulatedNode configured, int misdirectedPercent = 0) => Connect([configured], misdirectedPercent);

    public ActorPhysicsClient Connect(SimulatedNode[] configured, int misdirectedPercent = 0) => new ClientProcess(
        "client",
        run.Clients,
        Calm.Clients with { OperationDeadline = RequestTimeout, MisdirectedPercent = misdirectedPercent },
        SeededRandom.For(1, 1),
        adjust: options => options with { Nodes = [.. configured.Select(node => options.Nodes[node.Index])] }).Client;

    /// <summary>Changes the members of the config group.</summary>
    public void ChangeMembers(Member[] members)
    {
        var quorums = new MajorityRule([.. members.Where(member => member.Votes).Select(member => member.Replica)]);
        Leader.ChangeMembers(SpaceRun.ConfigGroup, Configuration.Epoch, new MembershipTarget([.. members], quorums));
        Until(() => Configuration.Stage == MembershipStage.Settled && Configuration.Members.SequenceEqual(members));
        Pass(TimeSpan.FromSeconds(1));
    }

    public T Await<T>(Task<T> call)
    {
        Until(() => call.IsCompleted);
        return call.GetAwaiter().GetResult();
    }

    public void Pass(TimeSpan simulated)
    {
        WorldTime end = run.Events.Now + simulated;
        Until(() => run.Events.Now >= end);
    }

    /// <summary>Stops right after the event that makes the condition true.</summary>
    public void Until(Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string text = "")
    {
        for (WorldTime deadline = run.Events.Now + Patience; !condition();)
        {
            Assert.True(run.Events.TryNext(deadline, out WorldEvent? next), $"This never came true: {text}");
            next!.Happen();
            run.Driver.Watch();
            Assert.Empty(run.Groups.SelectMany(group => group.Observatory.Evidence));
        }
    }
}
