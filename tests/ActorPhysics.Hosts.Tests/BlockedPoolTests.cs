using ActorPhysics.Akka.Loops;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Entities;
using ActorPhysics.Hosting.Tests.Transport;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Requests;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Testing;
using Akka.Actor;
using static ActorPhysics.Hosts.Tests.Entities.EntityMigrationTests;

namespace ActorPhysics.Hosts.Tests;

/// <summary>All three nodes share this process, and so the blocked pool.</summary>
[Collection(nameof(Alone))]
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class BlockedPoolTests
{
    [Theory]
    [BothHosts]
    [Trait("Pitfall", "58")]
    public async Task A_cluster_with_tls_serves_entities_and_unique_values_while_the_pool_is_blocked(Host host)
    {
        using var certificates = new CertificateMaker();
        await using HostCluster cluster = await new HostCluster(host, settings: TlsOf(certificates))
        {
            Machines = (_, machines) => machines.AddEntity<Holder<Login>>("login"),
        }.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        NodeCore core = await cluster.OnCoreAsync(1, own => own);
        var connection = new OffPoolClient(core, cluster.EntitiesOf(1).Caller.Client);
        EntityClient entities = new EntityClient(connection.Client, machines => machines.AddEntity<Holder<Login>>("login"))
            .WithTimeout(Eventually.Patience);
        await HostCluster.UntilAsync(async () => (await Task.WhenAll(Enumerable.Range(1, 3).Select(node =>
            cluster.OnCoreAsync(node, own => own.Replicas.All.Count(group => group.Actor is { HasCaughtUp: true }))))).All(count => count == 6));
        List<Func<Task<ActorIdentity>>> heartbeats = [];
        if (host == Host.Akka && !OperatingSystem.IsWindows())
        {
            heartbeats.Add(await PrepareLookupAsync(cluster, "heartbeatReceiver"));
            heartbeats.Add(await PrepareLookupAsync(cluster, "core/daemon/heartbeatSender"));
        }

        await BlockedPool.RunAsync(() =>
        {
            for (int number = 0; number < 12; number++)
            {
                Assert.Null(Register($"{number}", name: $"user {number}"));
            }

            Assert.IsType<RefusedException>(Register("late", name: "user 0"));

            var timer = new LoopTimer(core.Loop);
            core.Loop.Post(timer);
            Assert.True(BlockedPool.ResultOf(timer.Fired.Task));
            heartbeats.ForEach(lookUp => Assert.NotNull(BlockedPool.ResultOf(lookUp()).Subject));
        });

        Exception? Register(string id, string name) => BlockedPool.ResultOf(connection.RunAsync(() =>
            Record.ExceptionAsync(() => entities.Get<Holder<Login>>(id).AskAsync(new Login { Name = name }))));
    }

    private static string TlsOf(CertificateMaker certificates)
    {
        TlsOptions files = certificates.Issue("node", ["node-1.pool", "node-2.pool", "node-3.pool"]);
        return $$"""
            transport.tls {
              enabled = true, node-name-pattern = "node-{node}.pool", ca = {{Quoted.Hocon(files.AuthorityPath)}}
              certificate = {{Quoted.Hocon(files.CertificatePath)}}, key = {{Quoted.Hocon(files.KeyPath!)}}
            }
            """;
    }

    /// <summary>The lookup takes the way of a heartbeat: from the scheduler through Akka.Remote to an actor of the cluster, and back.</summary>
    private static async Task<Func<Task<ActorIdentity>>> PrepareLookupAsync(HostCluster cluster, string path)
    {
        ActorSystem system = cluster.SystemOf(1);
        ActorSelection actor = system.ActorSelection($"{((ExtendedActorSystem)cluster.SystemOf(2)).Provider.DefaultAddress}/system/cluster/{path}");
        await HostCluster.UntilAsync(async () => await Record.ExceptionAsync(() => actor.ResolveOne(Eventually.Patience)) is null);
        var answer = new TaskCompletionSource<ActorIdentity>();
        IActorRef asker = system.ActorOf(Props.Create<Asker>(answer).WithDispatcher(PhysicsDispatcher.Id));
        await asker.Ask<ActorIdentity>(new Identify(path), Eventually.Patience);
        return () =>
        {
            system.Scheduler.ScheduleTellOnce(TimeSpan.FromMilliseconds(1), actor, new Identify(path), asker);
            return answer.Task;
        };
    }

    [OrderedIndex(nameof(Name), IsUnique = true)]
    public sealed class Login
    {
        public string? Name { get; set; }
    }

    private sealed class Asker(TaskCompletionSource<ActorIdentity> answer) : UntypedActor
    {
        protected override void OnReceive(object message) => answer.SetResult((ActorIdentity)message);
    }

    private sealed class LoopTimer(IEventLoop loop) : ILoopWork, ITimerTarget
    {
        public TaskCompletionSource<bool> Fired { get; } = new();

        public void RunOnLoop() => loop.SetTimer(loop.Now + TimeSpan.FromMilliseconds(1), this, tag: 0);

        public void TimerFired(TimerHandle timer, ulong tag) => Fired.SetResult(true);
    }
}
